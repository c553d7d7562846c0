using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>A single instance always owns its clients.</summary>
internal sealed class SoleOwnership(DriverFailover failover) : IClientOwnership
{
    public bool IsShared => false;

    public bool IsOwner => true;

    public ClientDriver Driver => ClientDriver.Unknown;

    public Failover? LatestFailover => failover.Latest;

    public Failover? OpenFailover => failover.Open;

    public string? StandbyText => null;

    public TimeSpan PollInterval => failover.PollInterval;

    public bool MayShareClient(Instant now) => false;

    public OwnershipChange Update(BlockId? head, NodeSyncTarget? target, BlockId? rejected, Instant now) => default;
}
