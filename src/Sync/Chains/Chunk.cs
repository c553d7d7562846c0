using OpSync.Codec.Primitives;

namespace OpSync.Sync.Chains;

/// <summary>Consecutive blocks that a stream needs.</summary>
/// <param name="SourceAnchor">The highest block, from a trusted source; null to use an anchor of the chain.</param>
internal readonly record struct ChunkKey(BlockRange Heights, BlockId? SourceAnchor)
{
    /// <summary>Returns true if this chunk has all blocks of another one.</summary>
    public bool Serves(ChunkKey other) =>
        Heights.Last == other.Heights.Last && Heights.First <= other.Heights.First && SourceAnchor == other.SourceAnchor;
}

/// <summary>Blocks that a range fetches for streams, and that are then kept from pruning until no stream needs them.</summary>
/// <param name="caller">The caller whose limit the chunk counts toward.</param>
internal sealed class Chunk(ChunkKey key, string caller)
{
    public ChunkKey Key => key;

    public string Caller => caller;

    /// <summary>The range that fetches the blocks; null once it has ended.</summary>
    public string? RangeId { get; set; }

    /// <summary>True until a stream needs the chunk next.</summary>
    public bool IsLookAhead { get; set; }

    public ulong Stored { get; set; }

    /// <summary>When the chunk started, last stored a block, or ended its range.</summary>
    public TimeSpan ProgressAt { get; set; }

    /// <summary>When its range was found without a lease. Its streams then have time to request it again.</summary>
    public TimeSpan? FoundAt { get; init; }

    /// <summary>Human-readable reason why the range is stalled; empty if it is not.</summary>
    public string Stall { get; set; } = "";

    /// <summary>Human-readable reason why the range has failed, or null.</summary>
    public string? Failure { get; set; }
}
