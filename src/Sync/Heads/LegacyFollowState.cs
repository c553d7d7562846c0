using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>The state of a followed chain, as used by reports and by documents of releases up to b6754b9c.</summary>
public sealed class LegacyFollowState
{
    /// <summary>The chain is kept contiguous from this height on; null before the first head.</summary>
    public ulong? From { get; set; }

    /// <summary>The depth by which <see cref="From"/> was chosen.</summary>
    public ulong Depth { get; set; }

    /// <summary>The highest block of the contiguous run that starts at <see cref="From"/>.</summary>
    public BlockId? ContiguousHead { get; set; }

    /// <summary>Latest trusted block.</summary>
    public Head? Unsafe { get; set; }

    /// <summary>Safe head of the trusted source.</summary>
    public Head? Safe { get; set; }

    /// <summary>Finalized head of the trusted source.</summary>
    public Head? Finalized { get; set; }

    /// <summary>The highest valid signed block; null if there is none.</summary>
    public BlockId? Signed { get; set; }

    /// <summary>Set while the trusted sources and the sequencer are on different branches.</summary>
    public SourceDispute? Dispute { get; set; }

    /// <summary>Rejected signed blocks. Their descendants are rejected too.</summary>
    public IReadOnlyList<BlockId> Refused { get; set; } = [];

    /// <summary>Gaps that are being backfilled, by range ID.</summary>
    public Dictionary<string, Gap> Backfills { get; } = new(StringComparer.Ordinal);

    /// <summary>The latest reorgs, oldest first.</summary>
    public List<Reorg> Reorgs { get; } = [];

    /// <summary>Sequence number of the last reorg read from the store.</summary>
    public long ChangesSeen { get; set; }
}
