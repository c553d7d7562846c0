using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Decides whether this instance owns a client. Only the owner's <see cref="DriverFailover"/> may drive it.</summary>
internal interface IClientOwnership
{
    /// <summary>True if another instance can own the client at other times.</summary>
    bool IsShared { get; }

    bool IsOwner { get; }

    /// <summary>The client's driver, as identified with the other instance's help.</summary>
    ClientDriver Driver { get; }

    /// <summary>The latest failover that this instance reports, or null.</summary>
    Failover? LatestFailover { get; }

    /// <summary>The open failover from the op-node, whichever instance reports it; or null.</summary>
    Failover? OpenFailover { get; }

    /// <summary>The status text on standby; null if the driver is unidentified.</summary>
    string? StandbyText { get; }

    /// <summary>Time between polls while this instance does not drive.</summary>
    TimeSpan PollInterval { get; }

    /// <summary>True while a write of the other instance may still arrive, after this one has begun to drive.</summary>
    bool MayShareClient(Instant now);

    /// <summary>Decides who owns the client. The caller passes the result to <see cref="DriverFailover.Apply"/>.</summary>
    /// <param name="head">The client's head, as polled or as accepted since; null if unknown.</param>
    /// <param name="rejected">A block that the client has rejected, or null.</param>
    OwnershipChange Update(BlockId? head, NodeSyncTarget? target, BlockId? rejected, Instant now);

    void OnStep(NodeStep step, Instant now) { }

    void OnResult(NodeStepResult result) { }

    /// <summary>Records that the client has accepted a new head from this instance.</summary>
    void OnHeadAccepted() { }
}
