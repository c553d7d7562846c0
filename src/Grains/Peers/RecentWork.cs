using OpSync.Contracts.Peers;

namespace OpSync.Grains.Peers;

/// <summary>The ranges that gave a peer work lately: what it is doing, for a person.</summary>
internal sealed class RecentWork
{
    private const int RangesMax = 16;

    /// <summary>As long as a request may take, so that a peer with a slow answer does not look idle.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    private readonly Dictionary<PeerWork, TimeSpan> _assignedAt = [];

    /// <summary>A range gave it work.</summary>
    public void Add(ulong chainId, string rangeId, TimeSpan now)
    {
        PeerWork work = new(chainId, rangeId);
        if (_assignedAt.Count >= RangesMax && !_assignedAt.ContainsKey(work)) _assignedAt.Remove(_assignedAt.MinBy(w => w.Value).Key);
        _assignedAt[work] = now;
    }

    /// <summary>The ranges that gave work within the last seconds, the oldest range first.</summary>
    public PeerWork[] GetRecent(TimeSpan now) => [.. _assignedAt.Where(w => now - w.Value <= Window).Select(w => w.Key).OrderBy(w => w.RangeId, StringComparer.Ordinal)];
}
