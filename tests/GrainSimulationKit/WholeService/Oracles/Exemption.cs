using System.ComponentModel;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>The cases in which an oracle skips a check. Each description quotes <c>docs/guide/guarantees.md</c>.</summary>
internal enum Exemption
{
    [Description("a client that is listed under two names counts twice")]
    ListedTwice,

    [Description("Both instances stop")]
    NoInstance,

    [Description("A driven client that is faster than the chain")]
    SlowClient,

    [Description("if some peer, endpoint or node has the missing blocks")]
    NoSource,

    [Description("Safe heads, finalized heads, reorgs and backfills")]
    NoStore,

    [Description("needs the repair that its status names")]
    DamagedClient,

    [Description("If the sequencer reorgs and halts")]
    HaltAfterReorg,

    [Description("A failover needs a new block")]
    FailoverWithoutBlock,

    [Description("if the instances reach each other")]
    SafeHeadInPartition,

    [Description("while the sources report heads that they have derived")]
    UnderivedSourceHeads,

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

    [Description("If OpSync loses the Engine API")]
    LostEngineApi,

    [Description("Health checks cannot see a sidecar fail")]
    SidecarFailure,

    [Description("that is cut off cannot learn of a pause or a drain")]
    CutOffInstance,

    [Description("a second silo can drive a client for up to 5 s")]
    DuplicateSilo,

    [Description("can still take effect")]
    UnknownOutcome,

    [Description("commands and edits of `nodes` wait")]
    EditWithoutStore,

    [Description("OpSync finds no new pods")]
    PodWithoutDns,

    [Description("an op-node that it has never seen drive")]
    UnseenOpNode,

    [Description("a kona-node that stops deriving")]
    FrozenKonaNode,

    [Description("One fault can hide another")]
    HiddenFault,

    [Description("or the restart of a drained or paused replica, opens no warning")]
    Maintenance,
}
