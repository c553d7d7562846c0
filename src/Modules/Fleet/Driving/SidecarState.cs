using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>The reasons to fail a replica that outlast an outage of OpSync and a restart of the sidecar.</summary>
/// <param name="IsDrained">True if an operator has drained the node.</param>
/// <param name="IsExcluded">See <see cref="SidecarExclusion.IsHeld"/>.</param>
/// <param name="ExcludedBlock">See <see cref="SidecarExclusion.Block"/>.</param>
internal readonly record struct SidecarState(bool IsDrained, bool IsExcluded = false, BlockId? ExcludedBlock = null);
