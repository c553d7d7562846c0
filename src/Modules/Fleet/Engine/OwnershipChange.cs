using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>The result of <see cref="IClientOwnership.Update"/>. The default value is that of a single instance.</summary>
/// <param name="IdentifiedFailover">This instance's open failover, now known to be from the op-node.</param>
/// <param name="HasYielded">True if this instance has left the client to the other one.</param>
/// <param name="Takeover">The previous owner's state, if this instance has become the owner.</param>
/// <param name="LearnedDriver">The driver that the standby knows, if this owner knows none.</param>
/// <param name="StandbyFailover">The open failover that the standby knows. An owner may have lost it in a restart.</param>
/// <param name="MayHaveOpNode">True if either instance has seen the client's op-node, which can return.</param>
/// <param name="IsContested">True while the other instance may drive without notice, whatever the configuration declares.</param>
/// <param name="MayGetLateWrite">True while the previous owner's last write may arrive. It is no evidence of an op-node.</param>
/// <param name="NeedsPoll">True if the other instance may have changed the client's heads.</param>
internal readonly record struct OwnershipChange(
    Failover? IdentifiedFailover, bool HasYielded, (ClientDriver Driver, Failover? OpenFailover)? Takeover,
    ClientDriver? LearnedDriver, Failover? StandbyFailover, bool MayHaveOpNode, bool IsContested, bool MayGetLateWrite,
    bool NeedsPoll);
