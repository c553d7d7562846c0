using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>Which blocks are the chain: what follows from the evidence, and from nothing else. It has no memory.</summary>
/// <remarks>
/// <code>
///                      safe            head         The head is the highest block that somebody vouches for, that hangs on the
/// ====F====|====|====|==S==|====|====|==H           safe block, and on no wrong one.
///   final           \                               Wrong are blocks that clients call invalid, and blocks that the sources
///                    \==W==|====|====|====|         have replaced (W): nothing above them counts, however high it is.
/// </code>
/// <see cref="Compute"/> takes the steps in this order: safe, wrong, the sequencer's word, where it and the sources part,
/// replaced blocks, final, head.
/// </remarks>
public sealed record ForkChoiceResult
{
    /// <summary>The newest block of the chain; null if nobody has named any.</summary>
    public BlockId? Head { get; private init; }

    public BlockId? Safe { get; private init; }

    public BlockId? Finalized { get; private init; }

    /// <summary>The highest block that the sequencer signed or built on, wrong ones aside. Null after hours of silence,
    /// unless there is a dispute.</summary>
    public BlockId? Signed { get; private init; }

    /// <summary>Whether the sources and the sequencer are on different branches.</summary>
    public SourceDivergence Divergence { get; private init; }

    /// <summary>True if the sources' safe block contradicts what clients were told as final.</summary>
    public bool IsContradicted { get; private init; }

    /// <summary>The lowest blocks that are refused, with all that descends from them.</summary>
    public IReadOnlyList<BlockId> Rejected { get; private init; } = [];

    /// <summary>Those of them in whose place the sources have others.</summary>
    public IReadOnlyList<BlockId> Replaced { get; private init; } = [];

    /// <summary>Blocks that could be the head, or decide about it, once it is known where they belong. The best one comes
    /// first.</summary>
    public IReadOnlyList<BlockId> Unresolved { get; private init; } = [];

    /// <summary>True while something is refused, or the newest signed blocks do not hang on the safe one.</summary>
    public bool RequiresAncestryCheck { get; private init; }

    /// <summary>Height at which the sources are to be asked for their block, or null.</summary>
    public ulong? QueryHeight { get; private init; }

    /// <summary>Chooses.</summary>
    /// <param name="canonicalHead">The top of the chain that readers have now, or null.</param>
    /// <param name="isGossipUnavailable">True if nobody passes on what the sequencer signs.</param>
    /// <param name="from">Blocks below this height are not kept.</param>
    public static ForkChoiceResult Compute(
        ForkChoiceStore inputs, AncestryIndex ancestry, ChainSpec chain,
        FollowOptions following, Instant now, BlockId? canonicalHead,
        bool isGossipUnavailable, ulong from)
    {
        // What the sources call safe counts, unless it contradicts what clients were told as final.
        BlockId? final = inputs.Finalized?.Id, reportedSafe = inputs.Safe?.Id;
        bool isContradicted = reportedSafe is { } t && final is { } f && ancestry.AreOnSameBranch(t, f) == false;
        BlockId? source = isContradicted ? null : reportedSafe;
        BlockId? safe = source is null || source.Value.Number < final?.Number ? final : source;

        List<BlockId> rejected = InvalidBlockQuorum.Find(inputs, ancestry, safe, now);

        // The sequencer's word is its highest block. What lies below a wrong one still counts. So do blocks that the sources have
        // replaced: only by them can it show that it goes on.
        BlockId[] signed = [.. inputs.Signed.OrderBy(static s => s.HeardAt)
            .Select(s => HighestValidAncestor(s.Tip.Id, rejected, ancestry)).OfType<BlockId>().Distinct()
            .OrderByDescending(static b => b.Number)];
        bool hasCeased = now - inputs.LastSignedAt >= FinalityRule.SequencerTimeout;
        SourceDivergence divergence = hasCeased && (inputs.DivergedAt ?? inputs.Disputed) is null ? default
            : SourceDivergence.Find(inputs, ancestry, chain, source, signed);

        // After hours of silence it counts for nothing. But silence ends no dispute: the sources' fork would become final.
        if (hasCeased && !divergence.IsDispute)
            (signed, divergence) = ([], new SourceDivergence { Disputed = divergence.Disputed });
        BlockId? lead = signed is [var highest, ..] ? highest : null;

        if (divergence.IsDispute)
            safe = divergence.CommonAncestor is { } shared && !(shared.Number <= final?.Number) ? shared : final;

        List<BlockId> replaced = divergence.IsDispute ? [] : FindReplaced(inputs, ancestry, source, from);
        rejected.AddRange(replaced);
        bool requiresAncestryCheck = rejected.Count > 0 || (!divergence.IsDispute && safe is { } s
            && signed.Any(b => b.Number > s.Number && ancestry.AreOnSameBranch(b, s) == false));

        final = FinalityRule.Compute(inputs, ancestry, chain, following, now, lead, divergence, isGossipUnavailable, from);
        if (final is not null && !(safe?.Number >= final.Value.Number)) safe = final;

        HeadCandidates candidates = new(ancestry, safe, rejected, requiresAncestryCheck);
        foreach (SignedBranch branch in inputs.Signed.OrderBy(static s => s.HeardAt)) candidates.Add(branch.Tip.Id);
        if (!divergence.AreSourcesLost) candidates.Add(inputs.Unsafe?.Id);
        candidates.Add(inputs.AdminTarget?.Id);
        candidates.Add(safe);
        (BlockId? head, List<BlockId> unresolved) = candidates.Choose(canonicalHead);
        return new ForkChoiceResult
        {
            Head = head,
            Safe = safe,
            Finalized = final,
            Signed = lead,
            Divergence = divergence,
            IsContradicted = isContradicted,
            Rejected = rejected,
            Replaced = replaced,
            Unresolved = unresolved,
            RequiresAncestryCheck = requiresAncestryCheck,
            QueryHeight = divergence.QueryHeight(safe, source, inputs.HighestSigned),
        };
    }

    /// <summary>The highest ancestor of a block that hangs on no wrong one; null if nobody knows it.</summary>
    private static BlockId? HighestValidAncestor(BlockId block, List<BlockId> rejected, AncestryIndex ancestry)
    {
        foreach (BlockId root in rejected.OrderByDescending(static w => w.Number))
        {
            if (!ancestry.Descends(block, root)) continue;
            block = ancestry.AncestorAt(root, root.Number - Math.Min(1, root.Number));
            if (block == root) return null;
        }

        return block;
    }

    /// <summary>Signed blocks at the height of the sources' safe block that are not on its chain. When the safe block goes back,
    /// as it does after each restart of op-node, they stay refused until they are safe themselves.</summary>
    private static List<BlockId> FindReplaced(ForkChoiceStore inputs, AncestryIndex ancestry, BlockId? source, ulong from)
    {
        if (source is not { } safe) return [.. inputs.Replaced];
        List<BlockId> replaced = [.. inputs.Replaced.Where(r => !ancestry.Descends(safe, r))];
        if (inputs.Finalized?.Id is { } final && final.Number >= from && !ancestry.Descends(safe, final))
            return replaced;   // that word may contradict what is final: it refuses nothing yet

        foreach (SignedBranch branch in inputs.Signed)
        {
            BlockId tip = branch.Tip.Id;
            if (tip.Number < safe.Number || ancestry.AreOnSameBranch(tip, safe) != false) continue;
            BlockId lowest = ancestry.AncestorAt(tip, safe.Number);
            if (!replaced.Exists(r => ancestry.Descends(lowest, r))) replaced.Add(lowest);
        }

        return replaced;
    }
}
