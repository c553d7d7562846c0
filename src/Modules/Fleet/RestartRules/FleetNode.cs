using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.RestartRules;

/// <summary>Snapshot of one node of the fleet.</summary>
internal sealed record FleetNode(string Name, ulong ChainId)
{
    /// <summary>True if the node can serve traffic.</summary>
    public bool IsAtTip { get; init; }

    /// <summary>
    /// True if the node has every block that it should have. A node held at a lagging head is at its target but not at the tip.
    /// </summary>
    public bool IsAtTarget { get => field || IsAtTip; init; }

    /// <summary>True if load balancers may still use the node: it passes, if only by fail-open, or is unknown.</summary>
    public bool MayServe { get; init; }

    /// <summary>True if the node is held at a lagging head, and therefore never serves traffic.</summary>
    public bool IsKeptBehind { get; init; }

    /// <summary>False for a node that users do not call: an op-node beside clients, or a node marked that way.</summary>
    public bool IsReplica { get; init; } = true;

    /// <summary>True if the node is in observe mode, so that no script may run for it.</summary>
    public bool IsObserved { get; init; }

    /// <summary>True if an operator has drained the node.</summary>
    public bool IsDrained { get; init; }

    /// <summary>Whether its RPC port responds; null if it has none, or that port belongs to another client.</summary>
    public bool? IsRpcResponding { get; init; }

    /// <summary>Whether a driver other than OpSync advances it; null if its configuration allows none.</summary>
    public bool? HasOwnDriver { get; init; }

    /// <summary>A counter that increases when the node's process restarts.</summary>
    public int Restarts { get; init; }

    /// <summary>True if an operator has paused the node.</summary>
    public bool IsPaused { get; init; }

    /// <summary>True if the node responds, but one call has been pending for so long that only a restart will end it.</summary>
    public bool IsStuck { get; init; }

    /// <summary>The node's last known head.</summary>
    public BlockId? Head { get; init; }

    /// <summary>Number of missing blocks; null if unknown.</summary>
    public ulong? Behind { get; init; }
}
