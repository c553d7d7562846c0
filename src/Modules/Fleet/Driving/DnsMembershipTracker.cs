namespace OpSync.Modules.Fleet.Driving;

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
/// For a minute, caches can still return a previous response, so a client that reappears within that time keeps its deadline.
/// One that is unreachable, or reappears just after a new address, does not show that lookups return subsets.
/// </remarks>
internal sealed class DnsMembershipTracker
{
    /// <summary>Spans two lookups, so that a node that was removed on purpose is dropped before it raises an alert.</summary>
    public static readonly TimeSpan GoneAfter = TimeSpan.FromSeconds(5);

    public static readonly TimeSpan RemoveAfter = TimeSpan.FromMinutes(10);

    /// <summary>Twice the TTL of CoreDNS in Kubernetes, because a node-local cache adds its own.</summary>
    public static readonly TimeSpan CacheTime = TimeSpan.FromMinutes(1);

    private readonly HashSet<string> _done = [];
    private readonly Dictionary<string, TimeSpan> _missedSince = [];
    private readonly Dictionary<string, TimeSpan> _resolvedAt = [];   // entries expire after RemoveAfter
    private readonly Dictionary<string, TimeSpan> _cameBackAt = [];   // likewise
    private readonly HashSet<string> _omittedWhileUp = [];   // by the last lookup
    private HashSet<string> _newest = [];   // the nodes that first appeared at _changedAt
    private TimeSpan? _changedAt;

    /// <summary>Handles the result of one lookup.</summary>
    /// <param name="nodes">The known nodes, which may have been changed elsewhere.</param>
    /// <param name="resolved">The nodes that the name resolves to; null if the lookup failed.</param>
    /// <param name="unresponsive">The unreachable nodes. Relevant only for those missing from this lookup or the last.</param>
    /// <param name="now">Time since some start.</param>
    /// <returns>Nodes to set up, whether they are new or only new to this process, and nodes to forget.</returns>
    public (string[] Add, string[] Remove) Compare(
        IReadOnlySet<string> nodes, IReadOnlySet<string>? resolved, IReadOnlySet<string> unresponsive, TimeSpan now)
    {
        _done.IntersectWith(nodes);
        foreach (string missed in _missedSince.Keys.Where(n => !nodes.Contains(n)).ToArray()) _missedSince.Remove(missed);
        _omittedWhileUp.IntersectWith(_missedSince.Keys);
        foreach (string old in _cameBackAt.Keys.Where(n => now - _cameBackAt[n] >= RemoveAfter).ToArray())
            _cameBackAt.Remove(old);
        if (resolved is not null) RecordLookup(resolved, now);
        foreach (string node in nodes)
        {
            if (resolved?.Contains(node) == true) OnResolved(node, unresponsive.Contains(node), now);
            else if (resolved is not null || unresponsive.Contains(node)) OnMissed(node, unresponsive.Contains(node), now);
            else _missedSince.Remove(node);
        }

        IEnumerable<string> expired = _missedSince.Where(m => now - m.Value >= GracePeriodFor(m.Key)).Select(static m => m.Key);
        return resolved is null ? ([], [.. expired]) : ([.. resolved.Except(_done)], [.. expired.Except(resolved)]);

        TimeSpan GracePeriodFor(string node)
        {
            bool isStable = _cameBackAt.Count == 0;
            return resolved is not null && unresponsive.Contains(node) && isStable ? GoneAfter : RemoveAfter;
        }
    }

    /// <summary>True if the grace period of a node is running, because a lookup has omitted it.</summary>
    public bool IsMissing(string node) => _missedSince.ContainsKey(node);

    /// <summary>True once a node has been configured.</summary>
    public bool IsDone(string node) => _done.Contains(node);

    /// <summary>Records that a node was configured. Until then, every lookup returns it again.</summary>
    public void Done(string node) => _done.Add(node);

    private void RecordLookup(IReadOnlySet<string> resolved, TimeSpan now)
    {
        HashSet<string> added = [.. resolved.Except(_resolvedAt.Keys)];
        if (added.Count > 0 && _resolvedAt.Count > 0)
        {
            _newest = added;
            _changedAt = now;
        }

        foreach (string node in resolved) _resolvedAt[node] = now;
        foreach (string old in _resolvedAt.Keys.Where(n => now - _resolvedAt[n] > RemoveAfter).ToArray()) _resolvedAt.Remove(old);
    }

    private void OnMissed(string node, bool isUnresponsive, TimeSpan now)
    {
        _missedSince.TryAdd(node, now);
        if (isUnresponsive) _omittedWhileUp.Remove(node);
        else _omittedWhileUp.Add(node);

        // A cache can return a deleted pod before a call to it has failed, and before its successor has an address.
        bool wasCached = isUnresponsive && _cameBackAt.TryGetValue(node, out TimeSpan cameBackAt) && now - cameBackAt < CacheTime;
        if (wasCached) _cameBackAt.Remove(node);
    }

    private void OnResolved(string node, bool isUnresponsive, TimeSpan now)
    {
        if (!_missedSince.TryGetValue(node, out TimeSpan missedSince)) return;

        bool hasNewAddress = now - _changedAt < CacheTime;
        bool hasComeBack = _omittedWhileUp.Remove(node);
        if (hasComeBack && !hasNewAddress && !isUnresponsive) _cameBackAt[node] = now;

        // A cached response must not restart the grace period of a deleted pod.
        bool mayBeCached = now - missedSince < CacheTime && !(hasNewAddress && _newest.Contains(node));
        if (!mayBeCached) _missedSince.Remove(node);
    }
}
