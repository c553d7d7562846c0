using OpSync.Codec.OpStack;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>The software that a node reports.</summary>
/// <param name="Client">Its name; see <see cref="ClientName"/>. Empty if not reported.</param>
/// <param name="Version">Its version; empty if not reported.</param>
/// <param name="ForkTimes">Activation times of the hardforks that it knows, in Unix seconds; null if not reported.</param>
internal sealed record NodeSoftwareInfo(string Client, string Version = "", ulong[]? ForkTimes = null)
{
    /// <summary>Hardforks that the node has seen announced on L1, whether or not it is ready for them.</summary>
    public PlannedFork[] Announced { get; init; } = [];
}
