namespace OpSync.Contracts.Nodes;

/// <summary>An operator's command that applies to both instances of an HA pair.</summary>
[GenerateSerializer, Immutable, Alias("opsync.pair-command")]
public sealed record PairCommand
{
    /// <summary>The requested change.</summary>
    [Id(0)] public required PairCommandKind Kind { get; init; }

    /// <summary>Name of the node; empty for the fleet-wide pause.</summary>
    [Id(1)] public string Node { get; init; } = "";

    /// <summary>Duration of a pause; null for indefinite.</summary>
    [Id(2)] public TimeSpan? Duration { get; init; }

    /// <summary>Reason for a pause; or null.</summary>
    [Id(3)] public string? Reason { get; init; }

    /// <summary>The new settings of a definition.</summary>
    [Id(4)] public NodeSetup? Setup { get; init; }

    /// <summary>The settings that a definition replaces; null for a new node. If they are outdated, it is skipped.</summary>
    [Id(5)] public NodeSetup? Replaces { get; init; }
}

/// <summary>The change that a <see cref="PairCommand"/> requests.</summary>
public enum PairCommandKind
{
    /// <summary>Adds a node, or replaces its settings.</summary>
    Define,

    /// <summary>Removes a node.</summary>
    Remove,

    /// <summary>Pauses a node. An indefinite pause takes precedence over a timed one.</summary>
    Pause,

    /// <summary>Resumes a node, and exempts it from the current fleet-wide pause.</summary>
    Resume,

    /// <summary>Resumes a node only if it is paused or stopped.</summary>
    ResumeIfHalted,

    /// <summary>Drains a node.</summary>
    Drain,

    /// <summary>Ends a node's drain.</summary>
    Undrain,

    /// <summary>Starts the fleet-wide pause.</summary>
    PauseFleet,

    /// <summary>Ends the fleet-wide pause.</summary>
    ResumeFleet,
}
