using System.ComponentModel.DataAnnotations;

namespace OpSync.Contracts.Nodes;

/// <summary>Asks to have nodes restarted in turn.</summary>
/// <remarks>For grains, and in JSON as it is.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.turn-post")]
public sealed record RollingRestartPost
{
    /// <summary>Most seconds that a time here may have: a day.</summary>
    public const int SecondsMax = 86_400;

    /// <summary>Names the command that runs the scripts: a random text.</summary>
    [Id(0), MinLength(1), MaxLength(64)] public required string Command { get; init; }

    /// <summary>The nodes; null for all that nobody has paused.</summary>
    [Id(1)] public string[]? Nodes { get; init; }

    /// <summary>Nodes that may be away at a time; 1 if left out.</summary>
    [Id(2), Range(1, INodeRegistryGrain.NodesMax)] public int? AtOnce { get; init; }

    /// <summary>So many other nodes of the chain stay at the tip; if left out, all but those that go and a tenth.</summary>
    [Id(3), Range(0, INodeRegistryGrain.NodesMax)] public int? LeastAtTip { get; init; }

    /// <summary>Seconds that a node has to be at the tip before the next one goes; 60 if left out.</summary>
    [Id(4), Range(0, SecondsMax)] public double? Settle { get; init; }

    /// <summary>Seconds that balancers have to leave a node before its script begins; 10 if left out.</summary>
    [Id(5), Range(0, SecondsMax)] public double? Drain { get; init; }

    /// <summary>After so many seconds in which it gets no nearer to the tip, a node stays away; 600 if left out.</summary>
    [Id(6), Range(0, SecondsMax)] public double? Patience { get; init; }

    /// <summary>True to begin anew, however far an earlier turn came.</summary>
    [Id(7)] public bool Anew { get; init; }
}

/// <summary>How the scripts of a command are.</summary>
/// <remarks>For grains, and in JSON as it is.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.turn-step-post")]
public sealed record RollingRestartStepPost
{
    /// <summary>The command, as it named itself.</summary>
    [Id(0), MinLength(1), MaxLength(64)] public required string Command { get; init; }

    /// <summary>Its scripts by node: what each ended with, or null while it runs.</summary>
    [Id(1)] public Dictionary<string, int?> Scripts { get; init; } = [];

    /// <summary>True if the command ends: no node is out any more.</summary>
    [Id(2)] public bool Ends { get; init; }
}
