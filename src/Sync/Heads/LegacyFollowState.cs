using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>How a followed chain stands, in the words of reports and of documents that former versions can read.</summary>
public sealed class LegacyFollowState
{
    /// <summary>The chain is to be whole from this height on; null before the first head.</summary>
    public ulong? From { get; set; }

    /// <summary>The depth by which <see cref="From"/> was chosen.</summary>
    public ulong Depth { get; set; }

    /// <summary>The highest stored block to which there is no gap from <see cref="From"/> on.</summary>
    public BlockId? ContiguousHead { get; set; }

    /// <summary>Latest trusted block.</summary>
    public Head? Unsafe { get; set; }

    /// <summary>Safe head of the trusted source.</summary>
    public Head? Safe { get; set; }

    /// <summary>Finalized head of the trusted source.</summary>
    public Head? Finalized { get; set; }

    /// <summary>The highest stored block that the sequencer signed, or built on, with nothing missing below it. Null if no
    /// signature was ever heard.</summary>
    public BlockId? Signed { get; set; }

    /// <summary>Set while the trusted sources and the sequencer are on different branches.</summary>
    public SourceDispute? Dispute { get; set; }

    /// <summary>Signed blocks that are wrong all the same, with all that descends from them.</summary>
    public IReadOnlyList<BlockId> Refused { get; set; } = [];

    /// <summary>Gaps that ranges fill now, by the ranges' ids.</summary>
    public Dictionary<string, Gap> Backfills { get; } = new(StringComparer.Ordinal);

    /// <summary>The latest reorganisations, oldest first.</summary>
    public List<Reorg> Reorgs { get; } = [];

    /// <summary>The last change of stored blocks that is among them.</summary>
    public long ChangesSeen { get; set; }
}
