using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>How a node of a fleet stands at the moment of a look.</summary>
public sealed record FleetNode(string Name, ulong ChainId)
{
    /// <summary>True if readers can be sent to it.</summary>
    public bool IsAtTip { get; init; }

    /// <summary>True if it has every block that it is to have. One that is kept behind on purpose is in its place, and not at the
    /// tip.</summary>
    public bool IsAtTarget { get => field || IsAtTip; init; }

    /// <summary>True if the node did not report its status, so it may still be at the tip.</summary>
    public bool IsUnknown { get; init; }

    /// <summary>True if it is kept behind on purpose: no reader is ever sent to it.</summary>
    public bool IsKeptBehind { get; init; }

    /// <summary>True if somebody has paused it.</summary>
    public bool IsPaused { get; init; }

    /// <summary>True if it answers, and a call to it takes so long that only a restart ends it.</summary>
    public bool IsStuck { get; init; }

    /// <summary>The node's last known head.</summary>
    public BlockId? Head { get; init; }

    /// <summary>Blocks that it lacks; null if that is not known.</summary>
    public ulong? Behind { get; init; }
}
