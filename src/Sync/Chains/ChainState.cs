using OpSync.Sync.Holds;

namespace OpSync.Sync.Chains;

/// <summary>The state of a <see cref="ChainCore"/>. Everything but <see cref="Chunks"/> is stored.</summary>
internal sealed class ChainState
{
    /// <summary>The open ranges, in their <see cref="RangeOrder"/>.</summary>
    public List<OpenRange> Ranges { get; init; } = [];

    /// <summary>Ids of the posted ranges that have ended, oldest first.</summary>
    public List<string> Ended { get; init; } = [];

    /// <summary>Ids of the internal ranges that have ended, until their stored state is deleted.</summary>
    public List<string> Discarded { get; init; } = [];

    /// <summary>The failures of posted ranges that are still reported, oldest first.</summary>
    public List<RangeFailure> Failures { get; init; } = [];

    public List<ReadHold> ReadHolds { get; set; } = [];

    /// <summary>Null unless completed ranges are delaying automatic pruning.</summary>
    public PruningDelay? ReadDelay { get; set; }

    /// <summary>Height below which automatic pruning is deleting blocks; null if it is not running.</summary>
    public ulong? PruningBelow { get; set; }

    public ChunkBacklog? UnprunedChunks { get; set; }

    /// <summary>The blocks that count toward the <see cref="CallerQuota"/>, ascending.</summary>
    public List<CallerSpan> CallerSpans { get; set; } = [];

    /// <summary>The bytes of world states that count toward it.</summary>
    public long CallerStateBytes { get; set; }

    /// <summary>After a restart, streams request their chunks again, and blocks that were pruned are fetched again.</summary>
    public List<Chunk> Chunks { get; } = [];

    public OpenRange? Find(string rangeId) => Ranges.Find(r => r.Id == rangeId);
}
