using OpSync.Silo.Hosting;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Observe mode as this silo's configuration requests it. It overrides the stored settings of a node.</summary>
/// <param name="IsOn">True if no node may be driven, including those that a command or the HA pair has added.</param>
internal sealed record ObserveOptions(bool IsOn)
{
    /// <summary>Returns true for the name of a node whose entry in the file has the driver <c>observe</c>.</summary>
    public Func<string, bool> IsObservedInFile { get; init; } = static _ => false;

    public static ObserveOptions From(SiloSettings settings) => new(settings.IsObserving)
    {
        IsObservedInFile = name => settings.ObservedNodes.Contains(name) || settings.ObservedGroups.Any(g => g.Observes(name)),
    };
}
