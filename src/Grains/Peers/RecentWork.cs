using OpSync.Contracts.Peers;

namespace OpSync.Grains.Peers;

/// <summary>Tracks the ranges that recently sent requests to a peer, for display.</summary>
internal sealed class RecentWork
{
    private const int RangesMax = 16;

    /// <summary>Matches the request timeout, so that a slow peer does not appear idle.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    private readonly Dictionary<PeerWork, TimeSpan> _assignedAt = [];

    /// <summary>Records a request from a range.</summary>
    public void Add(ulong chainId, string rangeId, TimeSpan now)
    {
        PeerWork work = new(chainId, rangeId);
        if (_assignedAt.Count >= RangesMax && !_assignedAt.ContainsKey(work))
            _assignedAt.Remove(_assignedAt.MinBy(w => w.Value).Key);
        _assignedAt[work] = now;
    }

    /// <summary>Returns the ranges that sent requests within the last few seconds, oldest range first.</summary>
    public PeerWork[] GetRecent(TimeSpan now) =>
        [.. _assignedAt.Where(w => now - w.Value <= Window).Select(w => w.Key).OrderBy(w => w.RangeId, StringComparer.Ordinal)];
}
