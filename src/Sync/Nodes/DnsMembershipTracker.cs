namespace OpSync.Sync.Nodes;

/// <summary>Compares the nodes that a DNS name resolves to with those found earlier, to add and remove nodes.</summary>
/// <remarks>
/// A lookup may omit a client that is not ready, or return only a subset of the clients each time:
/// <code>
/// DNS lookup          client         is removed after
/// omits the client    unreachable    5 s, or 10 min if other clients reappeared recently
/// omits the client    responds       10 min
/// fails               unreachable    10 min
/// fails               responds       never
/// </code>
/// </remarks>
public sealed class DnsMembershipTracker
{
    /// <summary>Spans two lookups, so that a node that was removed on purpose is dropped before it raises an alert.</summary>
    public static readonly TimeSpan GoneAfter = TimeSpan.FromSeconds(5);

    public static readonly TimeSpan RemoveAfter = TimeSpan.FromMinutes(10);

    private readonly HashSet<string> _done = [];
    private readonly Dictionary<string, TimeSpan> _missedSince = [];
    private TimeSpan? _cameBackAt;

    /// <summary>Handles the result of one lookup.</summary>
    /// <param name="nodes">The known nodes, which may have been changed elsewhere.</param>
    /// <param name="resolved">The nodes that the name resolves to; null if the lookup failed.</param>
    /// <param name="unresponsive">The unreachable nodes. Relevant only for those that are missing from the lookup.</param>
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

        TimeSpan GracePeriodFor(string node)
        {
            bool isStable = _cameBackAt is not { } cameBackAt || now - cameBackAt >= RemoveAfter;
            return resolved is not null && unresponsive.Contains(node) && isStable ? GoneAfter : RemoveAfter;
        }
    }

    /// <summary>Records that a node was configured. Until then, every lookup returns it again.</summary>
    public void Done(string node) => _done.Add(node);
}
