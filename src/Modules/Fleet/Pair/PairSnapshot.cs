using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>The current knowledge about the other instance of the HA pair.</summary>
/// <param name="Nodes">Its nodes by name; null if it has not responded recently.</param>
/// <param name="Age">Time since those nodes were requested.</param>
/// <param name="StoppedFor">Time since it announced a graceful stop; null if it has not, or has responded since.</param>
/// <param name="IsConnecting">True shortly after either instance has started, while the two synchronize.</param>
internal readonly record struct PairSnapshot(
    IReadOnlyDictionary<string, NodeReport>? Nodes, TimeSpan Age = default, TimeSpan? StoppedFor = null,
    bool IsConnecting = false)
{
    /// <summary>Enough for a reboot, or for a pod to move with its volume.</summary>
    private static readonly TimeSpan RestartTimeMax = TimeSpan.FromMinutes(5);

    /// <summary>Its last reported nodes, after it has announced a graceful stop. <see cref="Age"/> applies to them.</summary>
    public IReadOnlyDictionary<string, NodeReport>? NodesAtStop { get; init; }

    /// <summary>True if this instance is the one that yields in a tie.</summary>
    public bool IsSecond { get; init; }

    /// <summary>Time since it was sent a resume that it has not acknowledged, and may still apply; or null.</summary>
    public TimeSpan? ResumePendingFor { get; init; }

    /// <summary>True if it was already unreachable when it announced its stop, which thus does not explain the silence.</summary>
    public bool WasUnreachable { get; init; }

    /// <summary>True from its announcement of a graceful stop until it responds, or that takes too long.</summary>
    public bool IsStopped => StoppedFor < RestartTimeMax;
}
