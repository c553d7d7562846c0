using OpSync.Codec.Primitives;

namespace OpSync.Sync.Ranges;

/// <summary>A status snapshot of a range, for display and for the API.</summary>
public sealed record RangeStatus
{
    public required BlockRange Range { get; init; }

    /// <summary>Heights of <see cref="Range"/> that are durable.</summary>
    public required ulong Stored { get; init; }

    /// <summary>Height of the anchor.</summary>
    public required ulong AnchorNumber { get; init; }

    /// <summary>Durable heights above <see cref="Range"/>, up to the anchor.</summary>
    public required ulong StoredAbove { get; init; }

    /// <summary>Highest height not yet linked to the anchor; null when all are.</summary>
    public required ulong? Cursor { get; init; }

    /// <summary>The trusted hash of <see cref="Cursor"/>.</summary>
    public required Hash32 CursorHash { get; init; }

    /// <summary>
    /// Bytes expected from in-flight requests. Together with <see cref="QuarantinedBytes"/>, at most
    /// <see cref="OpSync.Sync.Fetching.RequestOptions.WindowBytesMax"/> plus one block of the maximum size.
    /// </summary>
    public required long InFlightBytes { get; init; }

    public required int InFlight { get; init; }

    /// <summary>Blocks in quarantine, linked or not, that are not yet durable.</summary>
    public required int Quarantined { get; init; }

    /// <summary>Quarantined blocks that are waiting for a block above them. They are refetched after a restart.</summary>
    public required int Unlinked { get; init; }

    /// <summary>Bytes of <see cref="Quarantined"/>.</summary>
    public required long QuarantinedBytes { get; init; }

    /// <summary>The outcome, if the fetch has ended.</summary>
    public required RangeResult Result { get; init; }

    /// <summary>Why the range is stalled.</summary>
    public required StallReason Stall { get; init; }

    /// <summary>
    /// Human-readable stall reason with heights, hashes and peers; empty if the range is progressing. For a range that ended
    /// without completing, the reason why it ended.
    /// </summary>
    public required string StallText { get; init; }

    /// <summary>Up to 16 heights that block progress.</summary>
    public required IReadOnlyList<ulong> Missing { get; init; }

    /// <summary>Durable heights whose canonical entry is another block of equal or higher rank, which stays.</summary>
    public ulong NotCanonical { get; init; }

    /// <summary>The highest block that is stored at such a height.</summary>
    public BlockId? HighestOther { get; init; }

    /// <summary>True if a peer has sent another block than the one that the anchor requires next.</summary>
    public bool IsDisputed { get; init; }

    /// <summary>True while a request is in flight for a next block that no peer served in the previous round.</summary>
    public bool IsRetrying { get; init; }

    /// <summary>Blocks that became durable per second, over the last 3 s.</summary>
    public required double BlocksPerSecond { get; init; }

    /// <summary>The same rate as a moving average, which takes a minute to decay.</summary>
    public required double SmoothedBlocksPerSecond { get; init; }

    /// <summary>Bytes of those blocks per second.</summary>
    public required double BytesPerSecond { get; init; }

    /// <summary>Estimated time to completion.</summary>
    public required TimeLeft TimeLeft { get; init; }

    /// <summary>The contributions of up to 16 peers, in descending order of bytes.</summary>
    public required IReadOnlyList<PeerContribution> Shares { get; init; }

    /// <summary>Number of requests sent since the activation, including hedged requests.</summary>
    public required long Requests { get; init; }

    /// <summary>Number of hedged requests sent.</summary>
    public required long Hedges { get; init; }
}
