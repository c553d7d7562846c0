namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The missing condition for which the finalized head waits.</summary>
internal enum FinalityWait
{
    /// <summary>The finalized head has reached that of the sources.</summary>
    None,

    /// <summary>No majority of the sources reports a safe block on the head's chain (S1).</summary>
    Majority,

    /// <summary>The sources are past a hardfork for which they have a different time (S3).</summary>
    HardforkMismatch,

    /// <summary>The sources report no block that L1 has finalized (F1).</summary>
    L1Finality,

    /// <summary>The sources were not seen to derive their finalized block, or a batch on top of it (F1).</summary>
    LaterBatch,

    /// <summary>The sources' safe block is old enough to have been forced, and no signature covers it (F1).</summary>
    RecentBatch,

    /// <summary>Blocks between the sources' finalized block and the head are missing (F1).</summary>
    Link,

    /// <summary>The chain has not grown twice since the claim (F2).</summary>
    Growth,

    /// <summary>The chain has interop, and no op-supernode responds (F3).</summary>
    Supernode,

    /// <summary>A client rejects a block (F4).</summary>
    RejectedBlock,

    /// <summary>An unidentified source may skip the parent check, and the sequencer has stopped signing (F5).</summary>
    Signature,

    /// <summary>The source skips the parent check, and may still be on the branch of a missed hardfork (F5).</summary>
    Resync,

    /// <summary>A source that is behind keeps its vote, because another one may skip the parent check (F5).</summary>
    SlowSource,

    /// <summary>Gossip may still deliver a first block, which F5 depends on.</summary>
    FirstSignature,

    /// <summary>The sources' finalized block may be from execution-layer sync, with a batch that L1 can lose (F1).</summary>
    Confirmation,

    /// <summary>Every responding source skips the parent check, and the sequencer is not signing the head's chain (F5).</summary>
    ParentCheck,
}
