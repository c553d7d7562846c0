namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>Rare coincidences that a <see cref="BatchedChainSimulation"/> records, so that a test can require them.</summary>
public enum BatchedChainEvent
{
    SecondReorgDuringBackfill,
    SecondReorgWhileAncestryIsUnknown,
    ReorgWithSlowPeers,
    BatchDuringReorgBackfill,
    L1ReorgDeeperThanGossip,
    L1ReorgBeforeOnlySourceChangesChain,
    GossipLostAfterL1Reorg,
    RestartDuringGossipGap,
    RestartRightAfterBatch,
    RepairWithLaggingPeers,
    RepairOfBranchThatWasNeverStored,

    // These concern one of the two nodes behind a load balancer.
    LateNodeReportsReorgedBlock,
    DeadNodeOvertakesSafeHead,
    DeadNodeRespondsFirstAfterRestart,
    DeadNodeRespondsFirstDuringReorg,
    DeadNodeIsStuckWithSlowPeers,
    ForeignNodeResponds,
    ForeignNodeRespondsDuringReorgBackfill,
}
