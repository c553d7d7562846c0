namespace OpSync.Contracts.Nodes;

/// <summary>The operator's decisions for one client, which follow it when its node gets another name.</summary>
/// <remarks>Sent between grains, and stored unencrypted in the fleet's document.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.client-decisions")]
public sealed record ClientDecisions
{
    /// <summary>Value of <see cref="Client"/> for a node that is about to be removed.</summary>
    public const string NoClient = "";

    /// <summary>The client's key, from <see cref="NodeSetup.GetClientKey"/>; null if it is unknown.</summary>
    [Id(0)] public string? Client { get; init; }

    /// <inheritdoc cref="NodeOverrides.IsPaused"/>
    [Id(1)] public bool IsPaused { get; init; }

    /// <inheritdoc cref="NodeOverrides.At"/>
    [Id(2)] public DateTimeOffset At { get; init; }

    /// <summary>When the pause expires; null for never.</summary>
    [Id(3)] public DateTimeOffset? Until { get; init; }

    /// <inheritdoc cref="NodeOverrides.Why"/>
    [Id(4)] public string Why { get; init; } = "";

    /// <inheritdoc cref="NodeOverrides.ExemptSince"/>
    [Id(5)] public DateTimeOffset? ExemptSince { get; init; }

    /// <summary>True if the client is drained. Only the fleet's grain knows that.</summary>
    [Id(6)] public bool IsDrained { get; init; }
}

/// <summary>The client that a node's name stands for.</summary>
/// <param name="Decisions">That client, and the pause that the node's grain has stored for it.</param>
/// <param name="IsPending">True if the node has the decisions of that client, but not its URL yet.</param>
/// <param name="IsRemovable">True if the configuration can remove the node.</param>
[GenerateSerializer, Immutable, Alias("opsync.node-assignment")]
public sealed record NodeAssignment(
    [property: Id(0)] ClientDecisions Decisions, [property: Id(1)] bool IsPending, [property: Id(2)] bool IsRemovable);
