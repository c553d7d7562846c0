namespace OpSync.Sync.Nodes;

/// <summary>Compares the nodes that a name of the network leads to now with those that were found by it before: which ones are
/// new, and which have gone.</summary>
/// <remarks>
/// Such a name may leave out a client that is not ready, or give a few of many each time:
/// <code>
/// the name              the client    is forgotten after
/// does not have it      is silent     5 s, or 10 min if others have come back lately
/// does not have it      answers       10 min
/// cannot be resolved    is silent     10 min
/// cannot be resolved    answers       no time
/// </code>
/// </remarks>
public sealed class DnsMembershipTracker
{
    /// <summary>Two answers without it. Who was taken away on purpose is forgotten before anybody is told that he is
    /// silent.</summary>
    public static readonly TimeSpan GoneAfter = TimeSpan.FromSeconds(5);

    public static readonly TimeSpan RemoveAfter = TimeSpan.FromMinutes(10);

    private readonly HashSet<string> _done = [];
    private readonly Dictionary<string, TimeSpan> _missedSince = [];
    private TimeSpan? _cameBackAt;

    /// <summary>Takes one answer.</summary>
    /// <param name="nodes">Those that are known. Somebody else may have changed them.</param>
    /// <param name="resolved">Those that the name leads to; null if it cannot be resolved.</param>
    /// <param name="unresponsive">Those that do not answer. It matters only of those that the name does not have.</param>
    /// <param name="now">Time since some start.</param>
    /// <returns>Nodes to set up, whether they are new or only new to this process, and nodes to forget.</returns>
    public (string[] Add, string[] Remove) Compare(
        IReadOnlySet<string> nodes, IReadOnlySet<string>? resolved, IReadOnlySet<string> unresponsive, TimeSpan now)
    {
        _done.IntersectWith(nodes);
        foreach (string missed in _missedSince.Keys.Where(n => !nodes.Contains(n)).ToArray()) _missedSince.Remove(missed);
        foreach (string node in nodes)
        {
            bool isResolved = resolved?.Contains(node) == true;
            if (!isResolved && (resolved is not null || unresponsive.Contains(node))) _missedSince.TryAdd(node, now);
            else if (_missedSince.Remove(node) && isResolved) _cameBackAt = now;
        }

        return (
            resolved is null ? [] : [.. resolved.Except(_done)],
            [.. _missedSince.Where(m => now - m.Value >= GracePeriodFor(m.Key)).Select(static m => m.Key)]);

        TimeSpan GracePeriodFor(string node) =>
            resolved is not null && unresponsive.Contains(node) && !(now - _cameBackAt < RemoveAfter) ? GoneAfter : RemoveAfter;
    }

    /// <summary>It has been set up. Until then each answer asks for it again.</summary>
    public void Done(string node) => _done.Add(node);
}
