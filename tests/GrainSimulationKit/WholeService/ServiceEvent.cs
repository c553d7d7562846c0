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

    SourceLost,
    StoreOutage,

    /// <summary>A third of the writes of grain state fail, some after they were stored.</summary>
    FlakyStore,

    /// <summary>OpSync is killed, and started again later.</summary>
    Kill,

    /// <summary>The instances of a pair cannot reach each other.</summary>
    Partition,

    /// <summary>The silo that hosts a replica's grain and one shared grain dies.</summary>
    LostActivation,

    /// <summary>The cluster's directory loses a replica's grain, which is then activated a second time.</summary>
    DuplicateActivation,

    DnsOutage,

    /// <summary>A client takes 4 s per block.</summary>
    SlowClient,

    Crash,

    /// <summary>A client is stopped, and starts from an older snapshot.</summary>
    Restore,

    DeadOpNode,

    /// <summary>OpSync's calls to the Engine API time out. Users and the op-node still reach the client.</summary>
    EngineLost,

    PortClosed,

    /// <summary>The port that users call returns 502.</summary>
    PortFailing,

    PortHanging,

    /// <summary>The gateways reject the token of a replica's sidecar.</summary>
    WrongToken,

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

    public int End => At + Seconds;

    public bool IsFault => Kind < ServiceEventKind.Pause;

    public bool TargetsChain => Kind <= ServiceEventKind.SourceLost;

    public bool TargetsReplica => Kind is >= ServiceEventKind.LostActivation and not (ServiceEventKind.DnsOutage
        or ServiceEventKind.RollingRestart or ServiceEventKind.GracefulRestart or ServiceEventKind.ObserveService);

    public bool TargetsInstance => Kind is ServiceEventKind.StoreOutage or ServiceEventKind.FlakyStore or ServiceEventKind.Kill
        or ServiceEventKind.EngineLost or ServiceEventKind.GracefulRestart or ServiceEventKind.ObserveService;

    /// <summary>True if the event changes the configuration file or a node's definition.</summary>
    public bool IsEdit => Kind >= ServiceEventKind.RotateSecret;

    public bool IsActiveAt(int second) => At <= second && second < End;

    public bool AffectsInstance(int index) => Instance is null || Instance == index;

    public override string ToString()
    {
        string text = $"{At,4} to {End,4} s  {Kind}";
        if (TargetsReplica && Replica is { } index) text += $" of replica {index}";
        else if (TargetsReplica || TargetsChain) text += $" on chain {Chain}";
        if (Instance is { } instance) text += $" at instance {instance}";
        return $"{text}, size {Size}";
    }
}
