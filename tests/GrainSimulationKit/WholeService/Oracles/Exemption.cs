using System.ComponentModel;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>The cases in which an oracle skips a check. Each description quotes <c>docs/guide/guarantees.md</c>.</summary>
internal enum Exemption
{
    [Description("These hold for one instance, a pair and a cluster")]
    UnsupportedDeployment,

    [Description("a client that is listed under two names counts twice, each with its own settings and incidents")]
    ListedTwice,

    [Description("if both lead to one address")]
    TwoAddresses,

    [Description("as a notice if both are observed")]
    ObservedTwice,

    [Description("Both instances stop")]
    NoInstance,

    [Description("it accepts OpSync's calls and blocks")]
    UnavailableClient,

    [Description("it and its link are faster than the chain")]
    SlowClient,

    [Description("A client whose op-node has derived another branch waits until the sources reach that batch")]
    DerivedBranch,

    [Description("if some peer, endpoint or node serves the missing blocks")]
    NoSource,

    [Description("Safe heads, finalized heads, reorgs and backfills")]
    NoStore,

    [Description("That also applies while the silo that runs a chain's fork choice is unreachable")]
    NoForkChoice,

    [Description("The latest 128 gossiped blocks still reach the clients that follow the tip")]
    BeyondTipBuffer,

    [Description("until most sources have left the old branch")]
    SourcesOnOldBranch,

    [Description("once the blocks in between are stored")]
    GapAboveClient,

    [Description("OpSync itself needs up to a minute after a start, a reorg or an outage")]
    CatchingUp,

    [Description("needs the repair that its status names")]
    DamagedClient,

    [Description("If the sequencer reorgs and halts")]
    HaltAfterReorg,

    [Description("A failover needs a new block")]
    FailoverWithoutBlock,

    [Description("if the instances reach each other")]
    SafeHeadInPartition,

    [Description("while most sources keep up with L1 and report heads that they have derived")]
    UnderivedSourceHeads,

    [Description("while most sources report a derived safe head")]
    NoSourceSafeHead,

    [Description("OpSync requires evidence beyond their report")]
    NoFinalityEvidence,

    [Description("`finalized` can stay behind the source's")]
    FinalityInHalt,

    [Description("an undeclared second driver, such as an unpaired instance")]
    UnpairedInstance,

    [Description("raises it during the call")]
    ConcurrentUpdate,

    [Description("A port is checked only once it has responded")]
    UnseenPort,

    [Description("Without OpSync's status of its node, a sidecar ignores drains and cannot detect a stall")]
    SidecarWithoutStatus,

    [Description("If an instance loses the Engine API")]
    LostEngineApi,

    [Description("A replica that is not ready, loses blocks or restarts its sidecar stays out")]
    LoneSidecar,

    [Description("OpSync cannot see a sidecar fail")]
    SidecarFailure,

    [Description("A check can be a second old")]
    CachedCheck,

    [Description("that is cut off cannot learn of a pause or a drain")]
    CutOffInstance,

    [Description("a second silo can drive a client for up to 5 s")]
    DuplicateSilo,

    [Description("can still take effect")]
    UnknownOutcome,

    [Description("Commands, and adding or removing a node, wait for the store")]
    ChangeWithoutStore,

    [Description("OpSync finds no new pods")]
    PodWithoutDns,

    [Description("A pod that DNS omits is removed")]
    PodNotInDns,

    [Description("a sidecar that is silent")]
    SilentSidecar,

    [Description("or 6 for a slow client or link")]
    SlowReorg,

    [Description("A client that gains on the chain, or runs its own sync, has a notice")]
    CatchUpNotice,

    [Description("The first sync of a chain")]
    FirstSync,

    [Description("Lost gossip is only a notice for 10 minutes")]
    GossipNotice,

    [Description("an op-node that it has never seen drive")]
    UnseenOpNode,

    [Description("a kona-node that stops deriving")]
    FrozenKonaNode,

    [Description("One fault can hide another")]
    HiddenFault,

    [Description("While a replica is drained, paused or restarting, its outage or lag opens no incident")]
    Maintenance,

    [Description("A graceful restart of one instance")]
    PlannedStop,

    [Description("a fault keeps an instance from learning of it")]
    UnannouncedWork,
}
