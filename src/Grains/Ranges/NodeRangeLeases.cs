namespace OpSync.Grains.Ranges;

/// <summary>Finds the backfills that their nodes no longer need. A node renews its backfill by posting it again.</summary>
/// <remarks>
/// A node that was removed, or restored from a snapshot, stops renewing. Its range would otherwise stay open if no source has
/// the blocks, and hold back pruning. Leases are kept in memory, so a restart extends them once.
/// </remarks>
internal sealed class NodeRangeLeases(TimeProvider time)
{
    public const string PurposePrefix = "node/";

    public static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Duration = TimeSpan.FromMinutes(3);

    private readonly Dictionary<string, long> _renewedAt = [];

    public void Renew(string rangeId) => _renewedAt[rangeId] = time.GetTimestamp();

    public bool HasExpired(ChainDocument.OpenRange range)
    {
        if (range.IsChunk || range.Purpose?.StartsWith(PurposePrefix, StringComparison.Ordinal) != true) return false;
        _renewedAt.TryAdd(range.Id, time.GetTimestamp());
        return time.GetElapsedTime(_renewedAt[range.Id]) > Duration;
    }

    public void OnClosed(string rangeId) => _renewedAt.Remove(rangeId);
}
