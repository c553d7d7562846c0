using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace OpSync.Contracts.Nodes;

/// <summary>What one of two services for a fleet says to the other.</summary>
/// <remarks>For grains, and in JSON as it is.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.pair-news")]
public sealed record PairSyncMessage
{
    /// <summary>Most decisions of one message.</summary>
    public const int DecisionsMax = 32;

    /// <summary>Another text after each start.</summary>
    [Id(0), MinLength(1), MaxLength(64)] public required string Run { get; init; }

    /// <summary>What operators have decided, as far as the other one has not taken it yet. Never in an answer: secrets of nodes
    /// are among it.</summary>
    [Id(1), MaxLength(DecisionsMax)] public PairEntry[] Decisions { get; init; } = [];

    /// <summary>Nodes that it restarts in turn now.</summary>
    [Id(2)] public RemoteRestarts Turn { get; init; } = new();

    /// <summary>Troubles of the fleet of which it has told somebody.</summary>
    [Id(3)] public string[] Told { get; init; } = [];

    /// <summary>How it stands, in words.</summary>
    [Id(4)] public string Verdict { get; init; } = "";
}

/// <summary>A decision on its way to the other service. Times are seconds from now: clocks may differ.</summary>
[GenerateSerializer, Immutable, Alias("opsync.pair-entry")]
public sealed record PairEntry
{
    /// <summary>What it is about.</summary>
    [Id(0), MinLength(1), MaxLength(100)] public required string Key { get; init; }

    /// <summary>What was decided; empty for how all begins.</summary>
    [Id(1), MaxLength(300)] public required string Value { get; init; }

    /// <summary>How often the sender has changed it.</summary>
    [Id(2)] public required long Own { get; init; }

    /// <summary>How often the receiver has changed it, as far as the sender knows.</summary>
    [Id(3)] public required long Others { get; init; }

    /// <summary>Seconds since then.</summary>
    [Id(4), Range(0, 1e9)] public double Age { get; init; }

    /// <summary>Seconds until it ends by itself; null for never.</summary>
    [Id(5), Range(-1e9, 1e9)] public double? Left { get; init; }

    /// <summary>Where a node is that was added; or null.</summary>
    [Id(6)] public NodeSetup? Setup { get; init; }
}

/// <summary>Nodes that the other service restarts.</summary>
[GenerateSerializer, Immutable, Alias("opsync.turn-elsewhere")]
public sealed record RemoteRestarts
{
    /// <summary>Those that are restarted in turn.</summary>
    [Id(0)] public string[] Out { get; init; } = [];

    /// <summary>Those of them that have no other node beside them: balancers keep them.</summary>
    [Id(1)] public string[] Alone { get; init; } = [];

    /// <summary>The client that is restarted since it was stuck; or null.</summary>
    [Id(2)] public string? Stuck { get; init; }

    /// <summary>True while its turn is not over, also if nobody is away at the moment.</summary>
    [Id(3)] public bool IsHeld { get; init; }

    /// <summary>True if it goes first where both have begun a turn together.</summary>
    [Id(4)] public bool IsFirst { get; init; }

    /// <summary>True if it restarts nobody, and is not about to.</summary>
    public bool IsIdle() => !IsHeld && !HasNodeDown();

    /// <summary>True if a node is away now.</summary>
    public bool HasNodeDown() => Out.Length > 0 || Stuck is not null;
}

/// <summary>How the second service for the same fleet stands.</summary>
/// <remarks>For grains, and in JSON as it is.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.pair-report")]
public sealed record PairReport
{
    /// <summary>Scheme, host and port.</summary>
    [Id(0)] public required string Address { get; init; }

    /// <summary>Why this service does not reach it; null if it does.</summary>
    [Id(1)] public string? Problem { get; init; }

    /// <summary>What it said last of how it stands; null while nothing is heard of it.</summary>
    [Id(2)] public string? Verdict { get; init; }

    /// <summary>Troubles of the fleet of which it has told somebody.</summary>
    [Id(3), JsonIgnore] public string[] Told { get; init; } = [];

    /// <summary>True if the other one raises the alarm for both, as long as it is heard.</summary>
    [Id(4), JsonIgnore] public bool IsSecond { get; init; }
}

/// <summary>What operators have decided of a node.</summary>
[GenerateSerializer, Immutable, Alias("opsync.node-orders")]
public sealed record NodeOverrides
{
    /// <summary>Where it is, and how it is fed.</summary>
    [Id(0)] public required NodeSetup Setup { get; init; }

    /// <summary>True if it is paused by itself, and not only with all others.</summary>
    [Id(1)] public bool IsPaused { get; init; }

    /// <summary>When it was paused or resumed last.</summary>
    [Id(2)] public DateTimeOffset At { get; init; }

    /// <summary>How long the pause still lasts; null for no end.</summary>
    [Id(3)] public TimeSpan? Left { get; init; }

    /// <summary>Why it is paused; may be empty.</summary>
    [Id(4)] public string Why { get; init; } = "";

    /// <summary>True if it was resumed by itself, and not only when a pause ran out.</summary>
    [Id(5)] public bool IsResumed { get; init; }
}

/// <summary>A pause of all nodes.</summary>
[GenerateSerializer, Immutable, Alias("opsync.fleet-pause")]
public sealed record FleetPauseReport
{
    /// <summary>When it began.</summary>
    [Id(0)] public DateTimeOffset Begun { get; init; }

    /// <summary>How long it still lasts.</summary>
    [Id(1)] public TimeSpan Left { get; init; }

    /// <summary>Why; may be empty.</summary>
    [Id(2)] public string Why { get; init; } = "";
}
