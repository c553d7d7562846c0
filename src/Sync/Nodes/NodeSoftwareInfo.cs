using OpSync.Codec.OpStack;

namespace OpSync.Sync.Nodes;

/// <summary>What runs at a node, as it says itself.</summary>
/// <param name="Client">Its name; see <see cref="ClientName"/>. Empty if it does not say.</param>
/// <param name="Version">Its version; empty if it does not say.</param>
/// <param name="ForkTimes">When the upgrades begin that it knows, in seconds since 1970; null if it does not say.</param>
public sealed record NodeSoftwareInfo(string Client, string Version = "", ulong[]? ForkTimes = null)
{
    /// <summary>Hardforks that the node has seen announced on L1, whether or not it is ready for them.</summary>
    public PlannedFork[] Announced { get; init; } = [];
}
