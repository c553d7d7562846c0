namespace OpSync.Cluster.Availability;

/// <summary>A fault that <see cref="FaultInjector"/> can cause. Network faults drop packets silently.</summary>
internal enum Fault
{
    /// <summary>No fault, as a baseline.</summary>
    None,

    DatabaseStopped,

    DatabaseFrozen,

    /// <summary>Each silo in sequence gets SIGTERM and starts again.</summary>
    RollingRestart,

    SiloKilled,

    SiloFrozen,

    /// <summary>The silo has no network at all.</summary>
    SiloPartitioned,

    /// <summary>The silo loses the database and the other silos, but keeps its clients and gossip peers.</summary>
    SiloIsolated,

    SiloLosesDatabase,

    /// <summary>Another silo restarts before the loss is detected, so grains activate on the silo without the database.</summary>
    SiloLosesDatabaseDuringRestart,

    SiloLosesClients,

    /// <summary>The silo loses the other silos, but keeps the database, its clients and gossip peers.</summary>
    SiloLosesSilos,

    /// <summary>The silo gets SIGTERM while the database is stopped, and starts again after the database.</summary>
    SiloStoppedDuringOutage,

    /// <summary>The silo loses the other silos for 7 s while the database is stopped.</summary>
    InterruptionDuringOutage,

    /// <summary>The disk of a single instance has no free space, not even the store's reserve.</summary>
    DiskFull,

    /// <summary>A single instance restarts on such a disk, without a ballast file.</summary>
    RestartOnFullDisk,

    /// <summary>A single instance restarts with a corrupt blocks.db. The repair moves the chain's directory away.</summary>
    RestartWithDamagedStore,

    /// <summary>Each instance of an HA pair in sequence gets SIGTERM and starts again.</summary>
    PairRestart,

    /// <summary>The driving instance of an HA pair is killed.</summary>
    PairInstanceKilled,

    /// <summary>The driving instance of an HA pair is frozen, which the other cannot tell from a lost network.</summary>
    PairInstanceFrozen,
}
