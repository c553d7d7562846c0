using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.Choosing;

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
/// <param name="Shared">C: the highest block that both are known to have.</param>
/// <param name="Differs">D: the lowest block of the sources that the sequencer is known not to have.</param>
/// <param name="Unread">D, if it has to be fetched to see what it holds.</param>
public readonly record struct Parting(
    ulong? Since, bool IsDispute, BlockId? Shared, BlockId? Differs, BlockId? Unread = null)
{
    /// <summary>The sequencer has so long to go over to the sources' branch. It is counted in its blocks, so no clock and no
    /// silence begins a dispute.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    /// <summary>Sequencers have signed on a replaced branch for three quarters of an hour. Who goes on for longer is
    /// right.</summary>
    private static readonly TimeSpan ReplacedPatience = TimeSpan.FromHours(3);

    /// <summary>Sources that are so far behind, and on another branch, have lost the chain. Nobody gives up hours of blocks for
    /// their word.</summary>
    private static readonly TimeSpan LostAfter = TimeSpan.FromHours(1);

    public bool IsApart => Since is not null;

    /// <summary>The height of D in a dispute, until both have one block there. Sources that step back below it, as op-node does
    /// at each start, have not left their fork.</summary>
    public ulong? Disputed { get; init; }

    /// <summary>True if the sources' newest block is probably of the disputed fork, whatever they call safe.</summary>
    public bool AreSourcesLost => IsDispute || (!IsApart && Disputed is not null);

    /// <param name="source">The sources' safe block, or null.</param>
    /// <param name="signed">The newest block of each branch that the sequencer signed, the highest first.</param>
    internal static Parting Find(Evidence evidence, Ancestry tree, ChainSpec chain, BlockId? source, BlockId[] signed)
    {
        BlockId? shared = null, differs = null;
        if (signed is not [var lead, ..]) return default;
        foreach (L2BlockRef named in evidence.Named)
        {
            if (named.Id.Number > lead.Number || differs is not null) break;
            if (source is { } top && tree.AreKin(top, named.Id) == false) continue;   // they have left it
            bool? isKin = tree.AreKin(lead, named.Id);
            if (isKin == true) shared = named.Id;
            else if (isKin == false) differs = named.Id;
        }

        // Sources that say nothing are where they were.
        if (source is null) return new Parting(evidence.Apart, false, shared, differs) { Disputed = evidence.Disputed };

        bool? areKin = signed.Any(b => tree.Descends(b, source.Value)) ? true : tree.AreKin(lead, source.Value);
        BlockId? agreed = areKin == true ? source : shared;
        bool isOver = agreed?.Number >= evidence.Disputed;   // both have one block where they differed

        // The links have to show it, too: behind one address, another node may still be on the fork.
        ulong? disputed = isOver && areKin is not null ? null : evidence.Disputed;

        // While nobody knows, nothing has changed.
        bool wereApart = !isOver && (evidence.Apart is not null || disputed is not null);
        if (areKin ?? !wereApart) return new Parting(null, false, shared, differs) { Disputed = disputed };

        ulong since = Math.Min(evidence.Apart ?? lead.Number, lead.Number);
        TimeSpan behind = chain.TimeOf(lead.Number) - chain.TimeOf(source.Value.Number);
        TimeSpan patience = behind >= LostAfter || disputed <= lead.Number ? TimeSpan.Zero
            : signed.Any(b => tree.AreKin(b, source.Value) is null) ? 2 * Patience : Patience;
        BlockId theirs = differs ?? source.Value;
        BlockId? unread = null;
        bool mayReplace = chain.ForkAt(chain.TimestampOf(theirs.Number)) >= Fork.Lagoon
            && chain.TimeOf(lead.Number) - chain.TimeOf(theirs.Number) < ReplacedPatience;
        if (mayReplace && IsReplacement(tree, theirs, lead, out unread)) (patience, disputed) = (ReplacedPatience, null);
        bool isDispute = chain.TimeOf(lead.Number) - chain.TimeOf(since) >= patience;
        if (isDispute) disputed = Math.Min(disputed ?? lead.Number, theirs.Number);
        return new Parting(since, isDispute, shared, differs, unread) { Disputed = disputed };
    }

    /// <summary>Where the sources are asked for their block: halfway between the last common one and the first that differs.
    /// Once they are past a silent sequencer, only the disputed height can show that they have been mended.</summary>
    internal ulong? Ask(BlockId? common, BlockId? source, BlockId? lead)
    {
        bool isPast = source?.Number > lead?.Number;
        ulong low = common?.Number ?? 0, high = (Differs ?? (isPast ? null : source))?.Number ?? 0;
        return IsDispute && high > low + 1 ? low + ((high - low) / 2) : isPast ? Disputed : null;
    }

    /// <summary>True if at the first height where two branches differ the sources' block has only deposits, and the sequencer's
    /// has more. A missed upgrade does not look so.</summary>
    private static bool IsReplacement(Ancestry tree, BlockId source, BlockId lead, out BlockId? unread)
    {
        unread = null;
        ulong height = Math.Min(source.Number, lead.Number);
        (BlockId theirs, BlockId signed) = (tree.Down(source, height), tree.Down(lead, height));
        for (; height > 0 && theirs.Number == height && signed.Number == height; height--)
        {
            (BlockId below, BlockId other) = (tree.Down(theirs, height - 1), tree.Down(signed, height - 1));
            if (below == other)
            {
                bool? isEmpty = tree.HasOnlyDeposits(theirs);
                if (isEmpty is null) unread = theirs;
                return isEmpty == true && tree.HasOnlyDeposits(signed) == false;
            }

            (theirs, signed) = (below, other);
        }

        return false;   // nobody knows yet where they part
    }
}
