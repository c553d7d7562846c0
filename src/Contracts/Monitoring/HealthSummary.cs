using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Text.Json.Serialization;
using OpSync.Contracts.Nodes;

namespace OpSync.Contracts.Monitoring;

/// <summary>
/// Overall health status: healthy, catching up or unhealthy. Every user interface displays this status and its text.
/// </summary>
/// <remarks>Sent between grains and served as JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.verdict")]
public sealed record HealthSummary
{
    /// <summary>Maximum number of problems listed.</summary>
    public const int ProblemsMax = 256;

    /// <summary>True if JSON was read whose <c>state</c> is not <c>catchingUp</c>, so that its text describes no delay.</summary>
    [NonSerialized] private readonly bool _hasNoDelay;

    /// <summary>
    /// False while any problem has severity warning or higher. Catching up is not a problem: see <see cref="State"/>.
    /// </summary>
    [JsonRequired] public bool Ok { get => Count == 0; init { } }

    /// <summary>The health state.</summary>
    [AllowedValues("well", "catchingUp", "notWell")]
    [JsonConverter(typeof(EnumText<HealthState>))]
    public HealthState State
    {
        get
        {
            if (Count > 0) return HealthState.NotWell;
            return Delay is null ? HealthState.Well : HealthState.CatchingUp;
        }

        init => _hasNoDelay = value != HealthState.CatchingUp;
    }

    /// <summary>The same as human-readable text.</summary>
    [JsonRequired]
    public string Text
    {
        get => Count switch
        {
            0 => Delay ?? "Healthy.",
            1 => "Unhealthy: 1 problem.",
            _ => string.Create(CultureInfo.InvariantCulture, $"Unhealthy: {Count} problems."),
        };
        init => Delay = value;
    }

    /// <summary>Number of problems, excluding notices. Problems with the same cause count once.</summary>
    [Id(0), JsonRequired] public int Count { get; init; }

    /// <summary>Active problems, most severe first; notices last.</summary>
    [Id(1), JsonRequired] public Incident[] Troubles { get; init; } = [];

    /// <summary>Status of the other instance of the HA pair; null if no pair is configured.</summary>
    [Id(3), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public PairReport? Pair { get; init; }

    /// <summary>The silos, by name; null outside a cluster.</summary>
    [Id(4), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public SiloReport[]? Silos { get; init; }

    /// <summary>The gateways that have reported in the last seconds, by name. Null if none has, and outside a cluster.</summary>
    [Id(50), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public GatewayReport[]? Gateways { get; init; }

    /// <summary>True if only the responding gateway is listed, because the others' reports are not known yet.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    [field: NonSerialized]
    public bool OtherGatewaysUnknown { get; init; }

    /// <summary>The results of observe mode, by chain; null if no node is observed.</summary>
    [Id(100), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public ObservationReport[]? Observed { get; init; }

    /// <summary>If there are no problems: one sentence on what is still catching up. Null if nothing is.</summary>
    [Id(2), JsonIgnore] public string? Delay { get => _hasNoDelay ? null : field; init; }
}

/// <summary>Overall health state.</summary>
public enum HealthState
{
    /// <summary>Healthy: everything is in sync.</summary>
    Well = 0,

    /// <summary>Blocks are missing, a node is not at the tip yet, or a new problem is still within its grace period.</summary>
    CatchingUp = 1,

    /// <summary>Unhealthy: an operator needs to be alerted.</summary>
    NotWell = 2,
}
