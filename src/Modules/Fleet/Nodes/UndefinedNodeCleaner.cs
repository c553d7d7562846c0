using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Unregisters the names that an interrupted addition or removal has left, if the command is not repeated.</summary>
internal sealed class UndefinedNodeCleaner(TimeProvider time)
{
    /// <summary>Far longer than a change takes. An incident names the node meanwhile, in case its settings were lost.</summary>
    private static readonly TimeSpan Delay = TimeSpan.FromMinutes(5);

    private Dictionary<string, long> _unreportedSince = [];

    /// <param name="unreported">The registered names without a report, for whichever reason.</param>
    public void OnPolled(IEnumerable<string> unreported, IGrainFactory grains)
    {
        long now = time.GetTimestamp();
        _unreportedSince = unreported.ToDictionary(static name => name, name => _unreportedSince.GetValueOrDefault(name, now));
        foreach (string name in _unreportedSince.Keys.Where(n => time.GetElapsedTime(_unreportedSince[n]) >= Delay).ToArray())
        {
            _unreportedSince.Remove(name);   // a failed attempt is repeated after another delay
            new NodeCatalog(grains).RemoveIfUndefinedAsync(name).Ignore();
        }
    }
}
