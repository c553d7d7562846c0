using OpSync.Sync.Chains;
using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Chains;

/// <summary>A chain's core with a clock.</summary>
internal sealed class ChainRig
{
    private int _ranges;

    public ChainRig() => Core = new ChainCore(new ChainState(), Now);

    public ChainCore Core { get; }

    public ChainTime Now { get; private set; } = new(TimeSpan.Zero, DateTimeOffset.UnixEpoch);

    public static RangeRequest Request(ulong first, ulong last, string? purpose = null) =>
        new(new RangeTarget(new BlockRange(first, last), new Anchor(last, default, TrustRank.Signed)), Purpose: purpose);

    public static ChunkKey Key(ulong first) => new(new BlockRange(first, first + 255), SourceAnchor: null);

    public void Pass(double minutes) =>
        Now = new ChainTime(Now.Steady + TimeSpan.FromMinutes(minutes), Now.Wall.AddMinutes(minutes));

    public OpenRange Open(ulong first, ulong last, string? purpose = null) =>
        Core.Open($"r{++_ranges}", Request(first, last, purpose), Now, new ChainDecision());

    /// <summary>Opens another range of the blocks 1 to 9 for a caller.</summary>
    public OpenRange Post(string caller) =>
        Core.Open($"r{++_ranges}", Request(1, 9) with { Caller = caller }, Now, new ChainDecision());

    /// <summary>Opens a chunk for a stream of its own.</summary>
    public OpenRange OpenChunk(ulong first, string caller = "a")
    {
        ChunkKey key = Key(first);
        OpenRange range = Open(first, key.Heights.Last, RangePurpose.ForChunk(key.Heights, null));
        Core.Streams.Demand($"s{first}", caller, [key], Now.Steady);
        Core.Chunks.Add(key, caller, range.Id, isLookAhead: false, Now);
        return range;
    }

    /// <summary>Runs a pruning pass for the blocks below 100,000, and returns the height below which it deletes.</summary>
    public ulong Prune()
    {
        ulong end = Core.Holds.Reserve(new BlockRange(1, 99_999), Now, new ChainDecision());
        Core.Holds.OnPruning(isRunning: false, Now, new ChainDecision());
        return end;
    }
}
