namespace OpSync.Contracts.Nodes;

/// <summary>Operator decisions for a node.</summary>
[GenerateSerializer, Immutable, Alias("opsync.node-orders")]
public sealed record NodeOverrides
{
    /// <summary>The node's address and driver settings.</summary>
    [Id(0)] public required NodeSetup Setup { get; init; }

    /// <summary>True if the node is paused individually, not just by the fleet-wide pause.</summary>
    [Id(1)] public bool IsPaused { get; init; }

    /// <summary>When the node was last paused or resumed.</summary>
    [Id(2)] public DateTimeOffset At { get; init; }

    /// <summary>Remaining duration of the pause; null for indefinite.</summary>
    [Id(3)] public TimeSpan? Left { get; init; }

    /// <summary>Reason for the pause; may be empty.</summary>
    [Id(4)] public string Why { get; init; } = "";

    /// <summary>True if the node was resumed explicitly, rather than by the expiry of a pause.</summary>
    [Id(5)] public bool IsResumed { get; init; }

    /// <summary>True if 0.7.0 or earlier stored the node as added by a command, and it has not been configured since.</summary>
    [Id(6)] public bool WasAddedByCommand { get; init; }

    /// <summary>When an operator ended a fleet-wide pause for this node alone; null if a new one has begun since.</summary>
    [Id(7)] public DateTimeOffset? ExemptSince { get; init; }

    /// <summary>True if the pause, or its absence, came with the node's client after an edit, and not from a command.</summary>
    [Id(8)] public bool IsPauseMoved { get; init; }

    /// <inheritdoc cref="NodeAssignment.IsPending"/>
    [Id(9)] public bool IsAssignmentPending { get; init; }

    /// <summary>The driver that a command set, while the service's observe mode overrides it; otherwise null.</summary>
    [Id(160)] public string? OverriddenDriver { get; init; }

    /// <summary>Returns the settings without the override of the service's observe mode.</summary>
    public NodeSetup GetDecidedSetup() => OverriddenDriver is null ? Setup : Setup.WithDriver(OverriddenDriver);
}
