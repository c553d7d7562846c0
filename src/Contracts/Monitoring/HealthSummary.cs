using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Text.Json.Serialization;
using OpSync.Contracts.Nodes;

namespace OpSync.Contracts.Monitoring;

/// <summary>Whether all is well, catches up, or is not well. Every surface says this, in these words.</summary>
/// <remarks>For grains, and in JSON as it is.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.verdict")]
public sealed record HealthSummary
{
    /// <summary>Most that are named.</summary>
    public const int ProblemsMax = 256;

    private const string HealthyText = "All is well.";

    /// <summary>False while something is a warning or worse. What only catches up is no trouble: see
    /// <see cref="State"/>.</summary>
    [JsonRequired] public bool Ok { get => Count == 0; init { } }

    /// <summary>Which of the three it is.</summary>
    [AllowedValues("well", "catchingUp", "notWell")]
    [JsonConverter(typeof(EnumText<HealthState>))]
    public HealthState State
    {
        get => Count > 0 ? HealthState.NotWell : Delay is null ? HealthState.Well : HealthState.CatchingUp;
        init { }
    }

    /// <summary>The same in words.</summary>
    [JsonRequired]
    public string Text
    {
        get => Count switch
        {
            0 => Delay ?? HealthyText,
            1 => "One thing is not well.",
            _ => string.Create(CultureInfo.InvariantCulture, $"{Count} things are not well."),
        };
        init => Delay = value == HealthyText ? null : value;
    }

    /// <summary>How many things are not well. Notices do not count, and what has one cause counts once.</summary>
    [Id(0), JsonRequired] public int Count { get; init; }

    /// <summary>What is not well, the worst first; notices last.</summary>
    [Id(1), JsonRequired] public Incident[] Troubles { get; init; } = [];

    /// <summary>How the second service for the same fleet stands; null if the configuration names none.</summary>
    [Id(3), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public PairReport? Pair { get; init; }

    /// <summary>While nothing is wrong: what is not where it should be yet, in a sentence. Null if everything is.</summary>
    [Id(2), JsonIgnore] public string? Delay { get; init; }
}

/// <summary>How all stands.</summary>
public enum HealthState
{
    /// <summary>Everything is where it should be.</summary>
    Well = 0,

    /// <summary>Blocks are missing, a node is not at the tip yet, or something has begun that may be over in a moment.</summary>
    CatchingUp = 1,

    /// <summary>Somebody has to know.</summary>
    NotWell = 2,
}
