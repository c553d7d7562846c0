using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The published heads of a chain, all from the same reconcile pass.</summary>
internal sealed record ChainHeads
{
    /// <summary>The fork choice result behind them; null before the first reconcile pass.</summary>
    public ForkChoiceResult? ForkChoice { get; init; }

    public Head? Unsafe { get; init; }

    public Head? Safe { get; init; }

    public Head? Finalized { get; init; }

    /// <summary>See <see cref="SourceDivergence.DisputedFrom"/>.</summary>
    public ulong? DisputedFrom => ForkChoice?.Divergence.DisputedFrom;

    /// <summary>See <see cref="ForkChoiceResult.Rejected"/>.</summary>
    public IReadOnlyList<BlockId> Rejected => ForkChoice?.Rejected ?? PersistedRejected;

    /// <summary>The blocks that were rejected when these heads were persisted.</summary>
    public IReadOnlyList<BlockId> PersistedRejected { get; init; } = [];

    /// <summary>The highest block up to which the canonical chain is contiguous.</summary>
    public BlockId? ContiguousHead { get; init; }

    /// <summary>True if blocks are stored, but none is known to be on the right branch.</summary>
    public bool IsUnconfirmed { get; init; }

    /// <summary>Number of blocks missing between <see cref="ContiguousHead"/> and the unsafe head.</summary>
    public ulong Missing { get; init; }

    /// <summary>Number of blocks missing between the sources' heads and the followed blocks above them.</summary>
    public ulong ProofMissing { get; init; }

    /// <summary>The lowest height that requests for anchors need to be linked to the head, or null.</summary>
    public ulong? DemandedHeight { get; init; }

    /// <summary>A block of the head's chain and the higher-ranked entry that occupies its height; or null.</summary>
    public (BlockId Wanted, CanonicalEntry Existing)? Obstacle { get; init; }

    /// <summary>Set if the latest signed block was too high for its timestamp: its height and the maximum.</summary>
    public (ulong Number, ulong Highest)? Impossible { get; init; }

    /// <summary>Returns the exclusions under which the persisted head may be extended before fork choice has run.</summary>
    /// <returns>Null once it has run, and if the inputs may reject further blocks, such as an ancestor of the head.</returns>
    public BlockId[]? FindPersistedExclusions(ForkChoiceStore inputs)
    {
        IEnumerable<BlockId> invalid = inputs.Clients.Values.SelectMany(static c => c.Invalid).Select(static v => v.Block);
        return ForkChoice is null && invalid.Concat(inputs.Replaced).All(Rejected.Contains) ? [.. Rejected] : null;
    }
}
