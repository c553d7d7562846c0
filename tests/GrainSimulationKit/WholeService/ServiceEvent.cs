namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>A fault, or a piece of an operator's work.</summary>
internal enum ServiceEventKind
{
    /// <summary>The sequencer stops, and afterward produces the missed blocks quickly.</summary>
    Halt,

    /// <summary>The sequencer replaces its latest unsafe blocks.</summary>
    Reorg,

    /// <summary>L1 drops the latest batch, and the sequencer replaces its blocks.</summary>
    L1Reorg,

    /// <summary>L1 drops several batches, so that a client may lack the state for the reorg.</summary>
    DeepReorg,

    /// <summary>The sequencer returns to the branch that it has last replaced.</summary>
    BranchReturn,

    /// <summary>The sequencer signs an invalid block, and builds on it for a while.</summary>
    InvalidBlock,

    /// <summary>OpSync misses every seventh gossiped block.</summary>
    LostGossip,

    /// <summary>OpSync receives no gossip.</summary>
    GossipOutage,

    /// <summary>An op-node that OpSync drives restarts, and its client loses blocks.</summary>
    OpNodeRestart,

    /// <summary>One chain's stored blocks can be neither read nor written, as if its table were locked.</summary>
    ChainDataLost,

    /// <summary>One of several chains has a truncated rollup file.</summary>
    BrokenRollup,

    /// <summary>A source cannot fetch a blob: its derivation stops, while its L1 head advances.</summary>
    SourceFrozen,

    /// <summary>A source derives at a half to a quarter of L1's speed, as behind a rate-limited endpoint.</summary>
    SourceSlow,

    /// <summary>A source cannot reach its L1 endpoint, and still receives gossip.</summary>
    SourceLosesL1,

    /// <summary>A source is down, and afterward derives again from its finalized head.</summary>
    SourceRestart,

    /// <summary>A source restarts and ends execution-layer sync, which marks the tip as safe and finalized.</summary>
    SourceResync,

    /// <summary>All sources of a chain are unreachable, for one instance or for all.</summary>
    SourceLost,

    StoreOutage,

    /// <summary>A store outage in which the reads for nodes time out instead of failing.</summary>
    StoreHung,

    /// <summary>Reads succeed and writes fail.</summary>
    DiskFull,

    /// <summary>Fork choice cannot be reached, and then starts from its stored state.</summary>
    HeadGrainDown,

    /// <summary>The nodes' silo reaches neither the store nor fork choice, and suspects that it was replaced.</summary>
    SiloIsolated,

    /// <summary>A third of the writes of grain state fail, some after they were stored.</summary>
    FlakyStore,

    /// <summary>An instance's wall clock is set up to 10 s forward or back, and later corrected.</summary>
    ClockJump,

    /// <summary>OpSync is killed, and started again later.</summary>
    Kill,

    /// <summary>The instances of a pair cannot reach each other, or only one cannot call the other.</summary>
    Partition,

    /// <summary>The silo that hosts a replica's grain and one shared grain dies.</summary>
    /// <remarks>One in three instead ends the replica's grain during its next changes, which a random time rarely hits.</remarks>
    LostActivation,

    /// <summary>The cluster's directory loses a replica's grain, which is then activated a second time.</summary>
    DuplicateActivation,

    DnsOutage,

    /// <summary>A client takes 4 s per block.</summary>
    SlowClient,

    /// <summary>A client needs up to half of the block time per block.</summary>
    BusyClient,

    /// <summary>Each call of an instance to a client takes up to an eighth of the block time.</summary>
    SlowLink,

    /// <summary>Each payload of an instance takes 4 s to reach a client.</summary>
    SlowUpload,

    /// <summary>An instance's payloads are lost on a connection that stays open.</summary>
    LostUpload,

    /// <summary>A client executes one payload, or one forkchoice update if the size is odd, and its response is lost.</summary>
    LostResponse,

    Crash,

    /// <summary>A client is stopped, and starts from an older snapshot.</summary>
    Restore,

    /// <summary>A client loses up to 70 blocks in a crash. op-geth may still index them, without their state.</summary>
    UncleanCrash,

    /// <summary>op-reth restarts, and accepts no blocks while it rebuilds its indexes.</summary>
    Reindex,

    /// <summary>op-reth begins to prune all but its latest blocks.</summary>
    Prune,

    /// <summary>A client rejects a valid block until it is restarted.</summary>
    FalseRejection,

    /// <summary>A client lacks a hardfork until it is upgraded.</summary>
    MissedHardfork,

    /// <summary>A client has an old or empty database when the run starts.</summary>
    OldDatabase,

    /// <summary>A client has finalized a non-canonical branch when the run starts.</summary>
    DeadDatabase,

    DeadOpNode,

    /// <summary>OpSync's calls to the Engine API time out. Users and the op-node still reach the client.</summary>
    EngineLost,

    PortClosed,

    /// <summary>The port that users call returns 502.</summary>
    PortFailing,

    PortHanging,

    /// <summary>The gateways reject the token of a replica's sidecar.</summary>
    WrongToken,

    /// <summary>DNS omits a pod, as a Service without <c>publishNotReadyAddresses</c> does while it is not ready.</summary>
    Unpublished,

    /// <summary>The operator adds an observed client as a second node under another host name, and removes it later.</summary>
    ListedTwice,

    /// <summary>The first kind of an operator's work. All kinds above are faults.</summary>
    Pause,

    Drain,

    /// <summary>The operator drains or pauses a replica, stops it, may restore a snapshot, and returns it to service.</summary>
    Maintenance,

    RollingRestart,

    /// <summary>OpSync is stopped by a signal, and started again later.</summary>
    GracefulRestart,

    /// <summary>A discovered pod is deleted, and created with another address.</summary>
    ReplacePod,

    /// <summary>A client's JWT secret is replaced, and the client restarts at the end of the event.</summary>
    RotateSecret,

    /// <summary>A node's driver is <c>observe</c> for a while.</summary>
    ObserveNode,

    /// <summary>An instance has <c>"observe": true</c> for a while.</summary>
    ObserveService,

    /// <summary>A node is removed, and added again later.</summary>
    RemoveNode,
}

/// <param name="At">Seconds from the start.</param>
/// <param name="Replica">Index of the affected replica; null for all of the chain.</param>
/// <param name="Size">A number from 0 to 999 that selects a depth or a variant.</param>
internal sealed record ServiceEvent(int At, ServiceEventKind Kind, int Seconds, int? Replica = null, int Size = 0)
{
    /// <summary>Index of the affected chain.</summary>
    public int Chain { get; init; }

    /// <summary>Index of the affected instance; null for all.</summary>
    public int? Instance { get; init; }

    /// <summary>Index of the affected source; null for an event of anything else.</summary>
    public int? Source { get; init; }

    public int End => At + Seconds;

    public bool IsFault => Kind < ServiceEventKind.Pause;

    public bool TargetsChain => Kind <= ServiceEventKind.SourceLost;

    public bool TargetsReplica => Kind is >= ServiceEventKind.LostActivation and not (ServiceEventKind.DnsOutage
        or ServiceEventKind.RollingRestart or ServiceEventKind.GracefulRestart or ServiceEventKind.ObserveService);

    public bool IsReorg => Kind is >= ServiceEventKind.Reorg and <= ServiceEventKind.BranchReturn;

    public bool TargetsInstance => Kind is (>= ServiceEventKind.SourceLost and <= ServiceEventKind.Kill)
        or ServiceEventKind.SlowLink or ServiceEventKind.SlowUpload or ServiceEventKind.LostUpload
        or ServiceEventKind.EngineLost or ServiceEventKind.GracefulRestart or ServiceEventKind.ObserveService;

    /// <summary>True if the event changes the configuration file or a node's definition.</summary>
    public bool IsEdit => Kind is >= ServiceEventKind.RotateSecret or ServiceEventKind.BrokenRollup;

    public bool IsActiveAt(int second) => At <= second && second < End;

    public bool AffectsInstance(int index) => Instance is null || Instance == index;

    public override string ToString()
    {
        string text = $"{At,4} to {End,4} s  {Kind}";
        if (TargetsReplica && Replica is { } index) text += $" of replica {index}";
        else if (TargetsReplica || TargetsChain) text += $" on chain {Chain}";
        if (Source is { } source) text += $" at source {source}";
        if (Instance is { } instance) text += $" at instance {instance}";
        return $"{text}, size {Size}";
    }
}
