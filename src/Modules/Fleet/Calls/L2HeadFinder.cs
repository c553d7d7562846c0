using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Calls;

/// <summary>Finds the heads of an execution client that are still consistent with L1, as op-node does at startup.</summary>
/// <remarks>
/// Walks back from the latest block, one parent at a time:
/// <code>
/// finalized      safe                              latest
/// ====|===========|=======================|---------|
///                                         ▲ highest block whose L1 origin, and all below, is canonical: the unsafe head
///          ▲ a sequencing window below that, at the first block of an origin: the safe head
/// </code>
/// An origin that L1 does not have yet is plausible, because the L1 endpoint may lag. Specification: OP Stack, derivation,
/// "finding the sync starting point".
/// </remarks>
/// <param name="chain">The chain, with its genesis and sequencing window.</param>
/// <param name="findL1">
/// Returns the canonical L1 block at a height, or null if there is none yet. The hash is passed if known from the child block.
/// The flag is false if L1 is unavailable.
/// </param>
/// <param name="findL2">Returns an L2 block, or null if the client does not serve it.</param>
internal sealed class L2HeadFinder(
    ChainSpec chain, Func<ulong, Hash32?, Task<(bool IsAnswered, L1BlockRef? Block)>> findL1,
    Func<BlockId, Task<L2BlockRef?>> findL2)
{
    /// <summary>Maximum reorg depth in sequencing windows. A deeper reorg needs operator action.</summary>
    private const ulong WindowsLostMax = 5;

    /// <summary>
    /// A client without a safe block whose head is this many sequencing windows above genesis is assumed to have used EL sync.
    /// </summary>
    private const ulong WindowsSynced = 14;

    /// <summary>Finds the heads.</summary>
    /// <param name="latest">The client's latest block.</param>
    /// <param name="safe">Its safe block, or its finalized block if it has none.</param>
    /// <param name="finalized">Its finalized block, or genesis if it has none.</param>
    /// <param name="skipsChecks">True to skip from the highest block with a canonical origin directly to the safe head.</param>
    /// <returns><see cref="NodeStepResult.Found"/>, an error, or null if L1 is unavailable.</returns>
    public async Task<NodeStepResult?> FindAsync(L2BlockRef latest, L2BlockRef safe, L2BlockRef finalized, bool skipsChecks)
    {
        if (HasSynced(latest, safe, finalized) || latest.Id.Number < Math.Max(finalized.Id.Number, safe.Id.Number))
            return new NodeStepResult.Found(new NodeHeads(latest.Id, latest.Id, latest.Id));
        L2BlockRef at = latest;
        UnsafeHeadCandidate head = new();
        L1BlockRef? l1 = null;
        while (true)
        {
            if (at.L1Origin is not { } origin)
                return Impossible($"L2 block {at.Id.Number} has no L1 origin.");
            (bool responded, l1) = await FindOriginAsync(origin, l1).ConfigureAwait(false);
            if (!responded) return null;
            bool isCanonical = l1?.Id.Hash == origin.Hash;
            if (FindFault(at, l1, finalized) is { } fault) return Impossible(fault);
            if (head.Top is null && origin.Number + (WindowsLostMax * chain.SequencingWindow) < OriginOf(latest))
            {
                return Impossible($"The L1 reorg is deeper than {WindowsLostMax} sequencing windows. Is l1 the right network?");
            }

            head.Visit(at, isCanonical, isAboveL1: l1 is null);
            if (at.Id.Number == finalized.Id.Number) return Found(at);
            if (skipsChecks && head.Canonical == at && at.Id.Number > safe.Id.Number)
            {
                at = safe;
                continue;
            }

            BlockId below = new(at.Id.Number - 1, at.ParentHash);
            if (await findL2(below).ConfigureAwait(false) is not { } parent)
            {
                return new NodeStepResult.Failed(
                    new NodeRpcResponse(NodeStatusCode.Failed, $"it did not return its block {below.Number}"));
            }

            if (FindBreak(at, parent, isCanonical ? l1 : null) is { } wrong) return Impossible(wrong);
            if (IsParentSafe(at, head.Canonical, safe)) return Found(parent);
            at = parent;
        }

        NodeStepResult.Found Found(L2BlockRef safeHead) =>
            new(new NodeHeads((head.Top ?? safeHead).Id, safeHead.Id, finalized.Id));
    }

    /// <summary>Returns the canonical L1 block at the height of an origin.</summary>
    /// <param name="previous">The result for the previous L2 block, which often has the same origin or its child.</param>
    private Task<(bool IsAnswered, L1BlockRef? Block)> FindOriginAsync(BlockId origin, L1BlockRef? previous)
    {
        if (previous?.Id == origin) return Task.FromResult((true, previous));
        return findL1(origin.Number, previous?.ParentHash == origin.Hash ? origin.Hash : null);
    }

    /// <summary>True at the first block of an origin that is a sequencing window below the highest canonical one.</summary>
    private bool IsParentSafe(in L2BlockRef at, L2BlockRef? canonical, in L2BlockRef safe) =>
        canonical is { } highest && OriginOf(at) + chain.SequencingWindow < OriginOf(highest)
            && at.Id.Number <= safe.Id.Number && at.SequenceNumber == 0;

    private static ulong OriginOf(in L2BlockRef block) => block.L1Origin?.Number ?? 0;

    /// <summary>Returns the error for blocks that are inconsistent with this L1.</summary>
    private static NodeStepResult.Failed Impossible(string text) => new(new NodeRpcResponse(NodeStatusCode.ChainMismatch, text));

    private bool HasSynced(in L2BlockRef latest, in L2BlockRef safe, in L2BlockRef finalized) =>
        finalized.Id == chain.Genesis && safe.Id == chain.Genesis && latest.Id.Number > chain.Genesis.Number
        && OriginOf(latest) > chain.L1Genesis.Number + (WindowsSynced * chain.SequencingWindow);

    /// <summary>Returns an error if the block conflicts with genesis or the finalized block; otherwise null.</summary>
    private string? FindFault(in L2BlockRef at, L1BlockRef? l1, in L2BlockRef finalized)
    {
        if (at.Id.Number == chain.Genesis.Number && at.Id != chain.Genesis)
            return $"Its genesis block is {at.Id.Hash}, and that of the chain {chain.Genesis.Hash}.";
        if (at.Id == chain.Genesis && l1 is { } first && first.Id.Hash != chain.L1Genesis.Hash)
            return $"L1 block {first.Id.Number} is {first.Id.Hash}, not {chain.L1Genesis.Hash}: is l1 another network?";
        return at.Id.Number == finalized.Id.Number && at.Id.Hash != finalized.Id.Hash
            ? $"Its finalized block {at.Id.Number} is not below its newest one. With a trusted source (chains[].source) OpSync "
                + "corrects that."
            : null;
    }

    /// <summary>
    /// Returns an error if a block's L1 origin or sequence number does not follow from its parent's; otherwise null.
    /// </summary>
    /// <param name="l1">The child's L1 origin, if it is canonical.</param>
    private static string? FindBreak(in L2BlockRef child, in L2BlockRef parent, L1BlockRef? l1)
    {
        bool isSame = parent.L1Origin == child.L1Origin;
        if (isSame && parent.SequenceNumber + 1 != child.SequenceNumber)
            return $"L2 block {child.Id.Number} has the sequence number {child.SequenceNumber} after {parent.SequenceNumber}.";
        if (isSame) return null;
        if (OriginOf(parent) + 1 != OriginOf(child))
            return $"L2 block {child.Id.Number} has L1 origin {OriginOf(child)}, but its parent has {OriginOf(parent)}.";
        if (child.SequenceNumber != 0)
            return $"L2 block {child.Id.Number} begins an L1 block with the sequence number {child.SequenceNumber}.";
        return l1 is { } above && above.ParentHash != parent.L1Origin?.Hash
            ? $"The L1 origin of L2 block {parent.Id.Number} is not the parent of that of block {child.Id.Number}." : null;
    }

    /// <summary>Tracks the unsafe head during the walk.</summary>
    private sealed class UnsafeHeadCandidate
    {
        /// <summary>The highest block at and below which no visited origin is known to be non-canonical.</summary>
        public L2BlockRef? Top { get; private set; }

        /// <summary>The highest block at and below which all visited origins are canonical.</summary>
        public L2BlockRef? Canonical { get; private set; }

        public void Visit(L2BlockRef block, bool isCanonical, bool isAboveL1)
        {
            Top = isCanonical || isAboveL1 ? Top ?? block : null;
            Canonical = isCanonical ? Canonical ?? block : null;
        }
    }
}
