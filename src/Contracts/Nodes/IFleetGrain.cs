using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Nodes;

/// <summary>
/// Fleet-wide operations: rolling restarts, drains and the fleet-wide pause. A singleton: see <see cref="FleetGrainKey"/>.
/// </summary>
[Alias("opsync.ITurnGrain"), Version(4)]
public interface IFleetGrain : IGrainWithIntegerKey
{
    /// <summary>Starts a rolling restart, or resumes an interrupted one. Persisted before it returns.</summary>
    [Alias("begin")]
    Task<RollingRestartReport> BeginRollingRestart(RollingRestartPost post);

    /// <summary>
    /// Reports the status of the command's scripts and returns which ones to run. The command calls this continuously; after a
    /// minute without a call, no node is treated as out of service.
    /// </summary>
    [Alias("step")]
    Task<RollingRestartReport> StepRollingRestart(RollingRestartStepPost step);

    /// <summary>Returns the progress of the rolling restart.</summary>
    [Alias("get"), AlwaysInterleave]
    Task<RollingRestartReport> GetReport();

    /// <summary>Returns whether a client's supervisor should restart it now.</summary>
    [Alias("restart")]
    Task<bool> MustRestart(string node);

    /// <summary>Records the nodes that the other instance of the HA pair is restarting. Expires after a few seconds.</summary>
    [Alias("elsewhere")]
    Task SetRemoteRestarts(RemoteRestarts restarts);

    /// <summary>Applies a fleet-wide pause or resume that was issued on the other instance.</summary>
    /// <param name="remaining">Remaining duration of the pause; null to end it.</param>
    /// <returns>The pause now in effect.</returns>
    [Alias("take-pause")]
    Task<FleetPauseReport?> ApplyPairPause(TimeSpan? remaining, string reason);

    /// <summary>Pauses all nodes until a deadline, including nodes added during the pause.</summary>
    [Alias("pause")]
    Task PauseAll(DateTimeOffset until, string reason);

    /// <summary>Ends the fleet-wide pause. Individually paused nodes stay paused.</summary>
    [Alias("resume")]
    Task ResumeAll();

    /// <summary>Drains a node, so that it fails its health check, or ends the drain. Persisted before it returns.</summary>
    [Alias("drain")]
    Task<RollingRestartReport> SetDrained(string node, bool isDrained);

    /// <summary>
    /// Moves pauses and drains to the names that their clients are about to get. Call it with a whole edit, before any of the
    /// nodes is changed. It is idempotent, and writes nothing unless a decision is affected.
    /// </summary>
    /// <param name="clients">The result of <see cref="NodeSetup.GetClientKey"/> for each name; null to remove the name.</param>
    [Alias("assign")]
    Task AssignClients(Dictionary<string, string?> clients);
}

/// <summary>Builds the reference to the fleet grain.</summary>
public static class FleetGrainKey
{
    /// <summary>Returns the singleton grain.</summary>
    public static IFleetGrain GetFleet(this IGrainFactory grains) => grains.GetGrain<IFleetGrain>(0);
}
