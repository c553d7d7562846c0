using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.PairRules;

/// <summary>One instance's state for one client, which it sends to the other instance of the HA pair.</summary>
/// <remarks>The default value is that of an instance that has released the client, or does not know it.</remarks>
internal readonly record struct OwnershipState
{
    /// <summary>The highest term that the instance has claimed or accepted. It is 0 until the instances have met.</summary>
    public long Term { get; init; }

    public bool IsOwner { get; init; }

    /// <summary>The driver that the owner has found. The standby repeats it, for an owner that restarts.</summary>
    public ClientDriver Driver { get; init; }

    /// <summary>The open failover from the client's op-node, or null.</summary>
    public Failover? OpenFailover { get; init; }

    /// <summary>True if the client responded to the instance's last poll.</summary>
    public bool ReachesClient { get; init; }

    public BlockSupply Supply { get; init; }

    /// <summary>Height of the safe head that the instance can send; 0 if it has none.</summary>
    public ulong Safe { get; init; }

    /// <summary>Duration of its pending call to the client. The other members are as old as that call.</summary>
    public TimeSpan CallTime { get; init; }

    public bool IsDriving => IsOwner && Driver == ClientDriver.Owner;
}

/// <summary>The current knowledge about the other instance, for one client. The default value is a silent instance.</summary>
/// <param name="State">Null if no recent message has arrived.</param>
internal readonly record struct OtherInstance(OwnershipState? State)
{
    /// <summary>True if its message proves that it has received a recent heartbeat.</summary>
    public bool ReceivesHeartbeats { get; init; }

    /// <summary>True if its host refuses connections, as after a crash.</summary>
    public bool RefusesConnections { get; init; }

    /// <summary>True if it keeps a client that both instances claim with the same term.</summary>
    public bool WinsTies { get; init; }

    /// <summary>True if it states that it drives, or is silent and may be doing so behind a partition.</summary>
    public bool MayBeDriving => State?.IsDriving ?? !RefusesConnections;

    /// <summary>True if it has taken over and brought the client to its tip, so a call from before is pointless.</summary>
    public bool HasSuperseded(OwnershipState own) =>
        own.IsOwner && State is { IsDriving: true, ReachesClient: true, Supply: BlockSupply.None } owner && owner.Term > own.Term;
}
