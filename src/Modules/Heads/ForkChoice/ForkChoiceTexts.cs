using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Explains the results of fork choice to operators.</summary>
internal static class ForkChoiceTexts
{
    public const string UnprovenFinality =
        "Blocks are finalized as the trusted source reports them. On a live chain, set chains[].follow.finality to proven.";

    public const string SafeHeadDatabaseAdvice =
        "An op-node with --safedb.path avoids this wait once it has recorded a finalized batch.";

    /// <summary>Names the finality mode that would end a wait; null if none would, or if the operator has chosen one.</summary>
    public static string? AdviseMode(FinalityWait wait, FinalityMode? configured)
    {
        // The first three apply in both modes, the text of the fourth already names the setting, and the last is no mock.
        bool hasAdvice = wait is not (FinalityWait.Majority or FinalityWait.HardforkMismatch or FinalityWait.RejectedBlock
            or FinalityWait.Resync or FinalityWait.ParentCheck);
        return configured is null && wait != FinalityWait.None && hasAdvice
            ? "For a static chain or a mock, set chains[].follow.finality to source." : null;
    }

    /// <summary>Like <see cref="Describe"/>, but without the diagnosis for waits that usually end by themselves.</summary>
    /// <param name="isNormalStart">True shortly after a start, if new blocks arrive. Otherwise the wait may not end.</param>
    /// <param name="proofAdvice">Explains how to get a proof from the sources; null if they give one.</param>
    public static string? DescribeBriefly(FinalityWait wait, bool isNormalStart, string? proofAdvice = null)
    {
        string ending = isNormalStart ? ", which is normal after a start." : ".";
        return wait switch
        {
            FinalityWait.LaterBatch => "Finality waits for another batch" + ending + Append(proofAdvice),
            FinalityWait.Confirmation => "Finality waits for the next finalized batch" + ending + Append(proofAdvice),
            FinalityWait.Growth => "Finality waits for new blocks or batches" + ending,
            _ => Describe(wait, proofAdvice),
        };
    }

    /// <summary>Explains a wait for the progress of sources that have stopped deriving; null for any other wait.</summary>
    public static string? DescribeStoppedSource(FinalityWait wait) => wait switch
    {
        FinalityWait.L1Finality or FinalityWait.LaterBatch or FinalityWait.Confirmation or FinalityWait.RecentBatch =>
            "Finality waits because the trusted source has stopped deriving blocks from L1. Check its L1 and beacon endpoints.",
        _ => null,
    };

    /// <summary>Names the condition for which finality waits, and what ends the wait; null if it does not wait.</summary>
    /// <param name="proofAdvice">Explains how to get a proof from the sources; null if they give one.</param>
    public static string? Describe(FinalityWait wait, string? proofAdvice = null) => wait switch
    {
        FinalityWait.Majority =>
            "Finality waits until a majority of the trusted sources reports a safe block on this chain. Start, repair or remove "
            + "the sources that do not. Without gossip, a source that is down can keep its vote for 1 hour.",
        FinalityWait.HardforkMismatch =>
            "The safe and finalized heads wait because the trusted source has passed a hardfork with a different activation "
            + "time. Upgrade the source, and resync its execution client.",
        FinalityWait.L1Finality =>
            "Finality waits until the trusted source reports a block that L1 has finalized. If that takes more than 20 minutes, "
            + "check the source's L1 endpoint. After a start, this wait also lasts 10 minutes if optimism_rollupConfig or "
            + "optimism_dependencySet fails.",
        FinalityWait.LaterBatch =>
            "Finality waits until the trusted source derives another batch, because it has not shown that its finalized block "
            + "came from L1. Some chains post a batch only every few hours. If other nodes have a higher safe head, check the "
            + "source's L1 and beacon endpoints." + Append(proofAdvice),
        FinalityWait.Confirmation =>
            "Finality waits until the trusted source finalizes its next batch, because it has not shown that its finalized "
            + "block came from L1. If that takes more than 20 minutes, check the source's L1 endpoint."
            + Append(proofAdvice),
        FinalityWait.RecentBatch =>
            "Finality waits until the trusted source's safe block is less than half a sequencing window old. Unless the source "
            + "is catching up, check that it has not diverged, and check the batcher and this machine's clock. If batches are "
            + "that far apart, configure gossip.",
        FinalityWait.Link =>
            "Finality waits until the blocks between the trusted source's finalized block and the head are backfilled. If no "
            + "peer serves them, add an RPC endpoint.",
        FinalityWait.Growth =>
            "Finality waits until the chain has grown twice on top of the trusted source's finalized block. Without gossip or "
            + "a source that has P2P, that takes two batches. If the source gets no new blocks, check that it has not diverged.",
        FinalityWait.Supernode =>
            "Finality stays at least 3 hours behind the trusted source until an op-supernode responds, because interop can "
            + "replace blocks. Start it, or add one to chains[].source. For op-supernodes behind a proxy, set "
            + "chains[].sourceKind to supernode.",
        FinalityWait.RejectedBlock =>
            "Finality waits below a block that a client rejects, until that client executes it or is removed.",
        FinalityWait.Signature =>
            "Finality waits for signed blocks, because the trusted source may run kona-node or base-consensus, which can extend "
            + "a non-canonical branch. Restore gossip, or use an op-node that serves optimism_rollupConfig as the source.",
        FinalityWait.ParentCheck =>
            "Finality waits for signed blocks or another kind of source, because the source may run kona-node before 1.10.0 or "
            + "base-consensus before 1.5.1, which can extend a non-canonical branch. Upgrade every node behind its URL, and let "
            + "its proxy pass batches and optimism_version. Or configure or restore gossip, or add an op-node to "
            + "chains[].source.",
        FinalityWait.Resync =>
            "Finality waits because a kona-node or base-consensus source may have missed a hardfork. Compare its finalized block "
            + "with an independent node. If they differ, resync its execution client. If they agree, set chains[].signer, or set "
            + "chains[].follow.finality to source until finality advances.",
        FinalityWait.SlowSource =>
            "Finality waits for a trusted source that is behind, because another source may run kona-node or base-consensus, and "
            + "no signed block confirms its branch. Let the slow source catch up or remove it, or configure gossip.",
        FinalityWait.FirstSignature => "Finality waits up to 10 minutes for the first signed block.",
        _ => null,
    };

    /// <summary>Explains the rejected block that keeps the head from advancing; null if there is none.</summary>
    public static string? DescribeBlocking(ForkChoiceResult choice, bool hasSigner)
    {
        if (choice.Blocking is not { } block) return null;
        string rejected = $"Block {block} and its descendants are rejected: ";
        if (choice.Replaced.Contains(block))
            return rejected + "an op-supernode has replaced it. OpSync waits for the sequencer to build on the replacement.";
        if (!choice.Invalid.Contains(block)) return rejected + "the trusted source has a different block there.";
        string advice =
            hasSigner ? "" : " Check whether the source missed a hardfork. Set chains[].signer so that OpSync can detect that.";
        return rejected + "execution clients returned INVALID for it." + advice;
    }

    /// <summary>Explains why fork choice does not use a proof; null if nothing needs repair.</summary>
    public static string? DescribeProofFault(ProofFault? fault) => fault switch
    {
        ProofFault.Unlinked => "no stored blocks link its block to the head",
        ProofFault.OtherBranch => "its block is on another branch. Check each node behind that URL",
        ProofFault.NotDerived => "the source has recorded a block that it did not derive from L1",
        ProofFault.Outdated =>
            "its last record is older than its finalized block. Either it has become a light node, or the requests fail",
        _ => null,
    };

    private static string Append(string? sentence) => sentence is null ? "" : " " + sentence;
}
