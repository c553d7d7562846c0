using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.Choosing;

/// <summary>Which blocks are the chain: what follows from the evidence, and from nothing else. It has no memory.</summary>
/// <remarks>
/// <code>
///                      safe            head         The head is the highest block that somebody vouches for, that hangs on the
/// ====F====|====|====|==S==|====|====|==H           safe block, and on no wrong one.
///   final           \                               Wrong are blocks that clients call invalid, and blocks that the sources
///                    \==W==|====|====|====|         have replaced (W): nothing above them counts, however high it is.
/// </code>
/// <see cref="Of"/> takes the steps in this order: safe, wrong, the sequencer's word, where it and the sources part, replaced
/// blocks, final, head.
/// </remarks>
public sealed record Choice
{
    /// <summary>The newest block of the chain; null if nobody has named any.</summary>
    public BlockId? Head { get; private init; }

    public BlockId? Safe { get; private init; }

    public BlockId? Final { get; private init; }

    /// <summary>The highest block that the sequencer signed or built on, wrong ones aside. Null after hours of silence,
    /// unless there is a dispute.</summary>
    public BlockId? Signed { get; private init; }

    /// <summary>Whether the sources and the sequencer are on different branches.</summary>
    public Parting Parting { get; private init; }

    /// <summary>True if the sources' safe block contradicts what clients were told as final.</summary>
    public bool IsContradicted { get; private init; }

    /// <summary>The lowest blocks that are refused, with all that descends from them.</summary>
    public IReadOnlyList<BlockId> Wrong { get; private init; } = [];

    /// <summary>Those of them in whose place the sources have others.</summary>
    public IReadOnlyList<BlockId> Replaced { get; private init; } = [];

    /// <summary>Blocks that could be the head, or decide about it, once it is known where they belong. The best one comes
    /// first.</summary>
    public IReadOnlyList<BlockId> Unsure { get; private init; } = [];

    /// <summary>True while something is refused, or the newest signed blocks do not hang on the safe one.</summary>
    public bool IsCareful { get; private init; }

    /// <summary>Height at which the sources are to be asked for their block, or null.</summary>
    public ulong? Ask { get; private init; }

    /// <summary>Chooses.</summary>
    /// <param name="stands">The top of the chain that readers have now, or null.</param>
    /// <param name="isUnheard">True if nobody passes on what the sequencer signs.</param>
    /// <param name="from">Blocks below this height are not kept.</param>
    public static Choice Of(
        Evidence evidence, Ancestry tree, ChainSpec chain, ChainFollowing following, Instant now, BlockId? stands,
        bool isUnheard, ulong from)
    {
        // What the sources call safe counts, unless it contradicts what clients were told as final.
        BlockId? final = evidence.Final?.Id, told = evidence.Safe?.Id;
        bool isContradicted = told is { } t && final is { } f && tree.AreKin(t, f) == false;
        BlockId? source = isContradicted ? null : told;
        BlockId? safe = source is null || source.Value.Number < final?.Number ? final : source;

        List<BlockId> wrong = InvalidBlocks.Find(evidence, tree, safe, now);

        // The sequencer's word is its highest block. What lies below a wrong one still counts. So do blocks that the sources have
        // replaced: only by them can it show that it goes on.
        BlockId[] signed = [.. evidence.Signed.OrderBy(static s => s.HeardAt)
            .Select(s => RightPart(s.Tip.Id, wrong, tree)).OfType<BlockId>().Distinct()
            .OrderByDescending(static b => b.Number)];
        bool hasCeased = now - evidence.SpokeAt >= Finality.Ceased;
        Parting parting = hasCeased && (evidence.Apart ?? evidence.Disputed) is null ? default
            : Parting.Find(evidence, tree, chain, source, signed);

        // After hours of silence it counts for nothing. But silence ends no dispute: the sources' fork would become final.
        if (hasCeased && !parting.IsDispute) (signed, parting) = ([], new Parting { Disputed = parting.Disputed });
        BlockId? lead = signed is [var highest, ..] ? highest : null;

        if (parting.IsDispute) safe = parting.Shared is { } shared && !(shared.Number <= final?.Number) ? shared : final;

        List<BlockId> replaced = parting.IsDispute ? [] : FindReplaced(evidence, tree, source, from);
        wrong.AddRange(replaced);
        bool isCareful = wrong.Count > 0 || (!parting.IsDispute && safe is { } s
            && signed.Any(b => b.Number > s.Number && tree.AreKin(b, s) == false));

        final = Finality.Of(evidence, tree, chain, following, now, lead, parting, isUnheard, from);
        if (final is not null && !(safe?.Number >= final.Value.Number)) safe = final;

        Candidates candidates = new(tree, safe, wrong, isCareful);
        foreach (SignedBranch branch in evidence.Signed.OrderBy(static s => s.HeardAt)) candidates.Add(branch.Tip.Id);
        if (!parting.AreSourcesLost) candidates.Add(evidence.Unsafe?.Id);
        candidates.Add(evidence.Ordered?.Id);
        candidates.Add(safe);
        (BlockId? head, List<BlockId> unsure) = candidates.Choose(stands);
        return new Choice
        {
            Head = head,
            Safe = safe,
            Final = final,
            Signed = lead,
            Parting = parting,
            IsContradicted = isContradicted,
            Wrong = wrong,
            Replaced = replaced,
            Unsure = unsure,
            IsCareful = isCareful,
            Ask = parting.Ask(safe, source, evidence.Lead),
        };
    }

    /// <summary>The highest ancestor of a block that hangs on no wrong one; null if nobody knows it.</summary>
    private static BlockId? RightPart(BlockId block, List<BlockId> wrong, Ancestry tree)
    {
        foreach (BlockId root in wrong.OrderByDescending(static w => w.Number))
        {
            if (!tree.Descends(block, root)) continue;
            block = tree.Down(root, root.Number - Math.Min(1, root.Number));
            if (block == root) return null;
        }

        return block;
    }

    /// <summary>Signed blocks at the height of the sources' safe block that are not on its chain. When the safe block goes back,
    /// as it does after each restart of op-node, they stay refused until they are safe themselves.</summary>
    private static List<BlockId> FindReplaced(Evidence evidence, Ancestry tree, BlockId? source, ulong from)
    {
        if (source is not { } safe) return [.. evidence.Replaced];
        List<BlockId> replaced = [.. evidence.Replaced.Where(r => !tree.Descends(safe, r))];
        if (evidence.Final?.Id is { } final && final.Number >= from && !tree.Descends(safe, final))
            return replaced;   // that word may contradict what is final: it refuses nothing yet

        foreach (SignedBranch branch in evidence.Signed)
        {
            BlockId tip = branch.Tip.Id;
            if (tip.Number < safe.Number || tree.AreKin(tip, safe) != false) continue;
            BlockId lowest = tree.Down(tip, safe.Number);
            if (!replaced.Exists(r => tree.Descends(lowest, r))) replaced.Add(lowest);
        }

        return replaced;
    }
}
