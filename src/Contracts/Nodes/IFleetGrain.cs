using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Nodes;

/// <summary>What is done with all nodes together: restarts, one node after the other, and a pause of all. There is one, reached
/// by <see cref="FleetGrainKey"/>.</summary>
[Alias("opsync.ITurnGrain"), Version(2)]
public interface IFleetGrain : IGrainWithIntegerKey
{
    /// <summary>Begins to restart nodes in turn, or goes on where that stopped. Persisted before it returns.</summary>
    [Alias("begin")]
    Task<RollingRestartReport> BeginRollingRestart(RollingRestartPost post);

    /// <summary>The command says how its scripts are, and hears which ones to run. It does so all the time: after a minute of
    /// silence no node is out.</summary>
    [Alias("step")]
    Task<RollingRestartReport> StepRollingRestart(RollingRestartStepPost step);

    /// <summary>How far the nodes are.</summary>
    [Alias("get"), AlwaysInterleave]
    Task<RollingRestartReport> GetReport();

    /// <summary>Whether somebody who watches over a client should restart it now.</summary>
    [Alias("restart")]
    Task<bool> MustRestart(string node);

    /// <summary>The second service of the fleet restarts these nodes. That holds for some seconds.</summary>
    [Alias("elsewhere")]
    Task SetRemoteRestarts(RemoteRestarts restarts);

    /// <summary>Pauses all nodes, or ends that, as the second service was told.</summary>
    /// <param name="remaining">How long it lasts; null to end it.</param>
    /// <returns>What holds now.</returns>
    [Alias("take-pause")]
    Task<FleetPauseReport?> ApplyPairPause(TimeSpan? remaining, string reason);

    /// <summary>Pauses all nodes for a time, and those that come meanwhile.</summary>
    [Alias("pause")]
    Task PauseAll(DateTimeOffset until, string reason);

    /// <summary>Ends the pause of all. Who was paused by himself stays so.</summary>
    [Alias("resume")]
    Task ResumeAll();
}

/// <summary>Builds the reference to the grain of all nodes.</summary>
public static class FleetGrainKey
{
    /// <summary>The grain.</summary>
    public static IFleetGrain GetFleet(this IGrainFactory grains) => grains.GetGrain<IFleetGrain>(0);
}
