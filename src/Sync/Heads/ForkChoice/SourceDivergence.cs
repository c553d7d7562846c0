using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>Where the trusted sources and the sequencer go different ways, and who is right then.</summary>
/// <remarks>
/// <code>
/// ====|====C====|====|====|====L      L: the sequencer's newest block
///           \==D====|====S            S: the sources' safe block, which it does not descend from
/// </code>
/// At first the sources are believed, and the sequencer has some seconds to go over to them. If it does not, both are in
/// dispute: probably an only source has missed an upgrade. Then safe falls back to C. But on chains with interop, D may have
/// replaced the sequencer's block: then it has only deposits, and the other one has more. The sequencer has hours in that case.
/// </remarks>
/// <param name="Since">How high the sequencer was when both were first seen apart; null while they are not.</param>
/// <param name="IsDispute">True if the sequencer has gone on without the sources' block.</param>
/// <param name="CommonAncestor">C: the highest block that both are known to have.</param>
/// <param name="FirstDivergent">D: the lowest block of the sources that the sequencer is known not to have.</param>
/// <param name="BlockToFetch">D, if it has to be fetched to see what it holds.</param>
public readonly record struct SourceDivergence(
    ulong? Since, bool IsDispute, BlockId? CommonAncestor, BlockId? FirstDivergent, BlockId? BlockToFetch = null)
{
    /// <summary>The sequencer has so long to go over to the sources' branch. It is counted in its blocks, so no clock and no
    /// silence begins a dispute.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(15);

    /// <summary>Sequencers have signed on a replaced branch for three quarters of an hour. Who goes on for longer is
    /// right.</summary>
    private static readonly TimeSpan ReplacedGracePeriod = TimeSpan.FromHours(3);

    /// <summary>Sources that are so far behind, and on another branch, have lost the chain. Nobody gives up hours of blocks for
    /// their word.</summary>
    private static readonly TimeSpan LostAfter = TimeSpan.FromHours(1);

    public bool IsDiverged => Since is not null;

    /// <summary>The height of D in a dispute, until both have one block there. Sources that step back below it, as op-node does
    /// at each start, have not left their fork.</summary>
    public ulong? Disputed { get; init; }

    /// <summary>True if the sources' newest block is probably of the disputed fork, whatever they call safe.</summary>
    public bool AreSourcesLost => IsDispute || (!IsDiverged && Disputed is not null);

    /// <param name="source">The sources' safe block, or null.</param>
    /// <param name="signed">The newest block of each branch that the sequencer signed, the highest first.</param>
    internal static SourceDivergence Find(
        ForkChoiceStore inputs, AncestryIndex ancestry, ChainSpec chain, BlockId? source, BlockId[] signed)
    {
        BlockId? shared = null, differs = null;
        if (signed is not [var lead, ..]) return default;
        foreach (L2BlockRef named in inputs.SourceBlocks)
        {
            if (named.Id.Number > lead.Number || differs is not null) break;
            if (source is { } top && ancestry.AreOnSameBranch(top, named.Id) == false) continue;   // they have left it
            bool? isSameBranch = ancestry.AreOnSameBranch(lead, named.Id);
            if (isSameBranch == true) shared = named.Id;
            else if (isSameBranch == false) differs = named.Id;
        }

        // Sources that say nothing are where they were.
        if (source is null) return new SourceDivergence(inputs.DivergedAt, false, shared, differs) { Disputed = inputs.Disputed };

        bool? areOnSameBranch = signed.Any(b => ancestry.Descends(b, source.Value))
            ? true
            : ancestry.AreOnSameBranch(lead, source.Value);
        BlockId? agreed = areOnSameBranch == true ? source : shared;
        bool isOver = agreed?.Number >= inputs.Disputed;   // both have one block where they differed

        // The links have to show it, too: behind one address, another node may still be on the fork.
        ulong? disputed = isOver && areOnSameBranch is not null ? null : inputs.Disputed;

        // While nobody knows, nothing has changed.
        bool wasDiverged = !isOver && (inputs.DivergedAt is not null || disputed is not null);
        if (areOnSameBranch ?? !wasDiverged) return new SourceDivergence(null, false, shared, differs) { Disputed = disputed };

        ulong since = Math.Min(inputs.DivergedAt ?? lead.Number, lead.Number);
        TimeSpan behind = chain.TimeOf(lead.Number) - chain.TimeOf(source.Value.Number);
        TimeSpan gracePeriod = behind >= LostAfter || disputed <= lead.Number ? TimeSpan.Zero
            : signed.Any(b => ancestry.AreOnSameBranch(b, source.Value) is null) ? 2 * GracePeriod : GracePeriod;
        BlockId theirs = differs ?? source.Value;
        BlockId? toFetch = null;
        bool mayReplace = chain.ForkAt(chain.TimestampOf(theirs.Number)) >= Fork.Lagoon
            && chain.TimeOf(lead.Number) - chain.TimeOf(theirs.Number) < ReplacedGracePeriod;
        if (mayReplace && IsReplacement(ancestry, theirs, lead, out toFetch))
            (gracePeriod, disputed) = (ReplacedGracePeriod, null);
        bool isDispute = chain.TimeOf(lead.Number) - chain.TimeOf(since) >= gracePeriod;
        if (isDispute) disputed = Math.Min(disputed ?? lead.Number, theirs.Number);
        return new SourceDivergence(since, isDispute, shared, differs, toFetch) { Disputed = disputed };
    }

    /// <summary>Where the sources are asked for their block: halfway between the last common one and the first that differs.
    /// Once they are past a silent sequencer, only the disputed height can show that they have been mended.</summary>
    internal ulong? QueryHeight(BlockId? common, BlockId? source, BlockId? lead)
    {
        bool isPast = source?.Number > lead?.Number;
        ulong low = common?.Number ?? 0, high = (FirstDivergent ?? (isPast ? null : source))?.Number ?? 0;
        return IsDispute && high > low + 1 ? low + ((high - low) / 2) : isPast ? Disputed : null;
    }

    /// <summary>True if at the first height where two branches differ the sources' block has only deposits, and the sequencer's
    /// has more. A missed upgrade does not look so.</summary>
    private static bool IsReplacement(AncestryIndex ancestry, BlockId source, BlockId lead, out BlockId? toFetch)
    {
        toFetch = null;
        ulong height = Math.Min(source.Number, lead.Number);
        (BlockId theirs, BlockId signed) = (ancestry.AncestorAt(source, height), ancestry.AncestorAt(lead, height));
        for (; height > 0 && theirs.Number == height && signed.Number == height; height--)
        {
            (BlockId below, BlockId other) = (ancestry.AncestorAt(theirs, height - 1), ancestry.AncestorAt(signed, height - 1));
            if (below == other)
            {
                bool? isEmpty = ancestry.HasOnlyDeposits(theirs);
                if (isEmpty is null) toFetch = theirs;
                return isEmpty == true && ancestry.HasOnlyDeposits(signed) == false;
            }

            (theirs, signed) = (below, other);
        }

        return false;   // nobody knows yet where they part
    }
}
