using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace OpSync.Contracts.Monitoring;

/// <summary>Status of a silo of a cluster. Successive processes with the same name are one silo.</summary>
/// <remarks>Sent between grains and served as JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.silo-report")]
public sealed record SiloReport
{
    /// <summary>The number of <see cref="RecentCrashes"/> from which a silo is in a crash loop.</summary>
    public const int CrashLoopMin = 3;

    /// <summary>The silo's <c>cluster.siloName</c>.</summary>
    [Id(0)] public required string Name { get; init; }

    /// <summary>IP address and port for other silos.</summary>
    [Id(1)] public required string Address { get; init; }

    /// <summary>Status of the silo's latest process.</summary>
    [AllowedValues("active", "joining", "unreachable", "noDatabase", "stopping", "stopped", "lost")]
    [Id(2), JsonRequired, JsonConverter(typeof(EnumText<SiloState>))] public SiloState State { get; init; }

    /// <summary>When that process started.</summary>
    [Id(3), JsonRequired] public DateTimeOffset StartedAt { get; init; }

    /// <summary>Number of its processes that ended without a graceful stop in the last 30 minutes.</summary>
    [Id(4), JsonRequired] public int RecentCrashes { get; init; }

    /// <summary>Why the silo is unhealthy; null if it is healthy or was stopped gracefully.</summary>
    [Id(5)] public string? Problem { get; init; }

    /// <summary>IP address and port for gateways.</summary>
    [Id(6), JsonIgnore] public string? GatewayAddress { get; init; }

    /// <summary>The silo's work. Absent if unknown, as when the silo is not a responding member.</summary>
    [Id(50), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public SiloActivity? Activity { get; init; }
}

/// <summary>Status of a silo's process.</summary>
public enum SiloState
{
    /// <summary>A working member of the cluster.</summary>
    Active = 0,

    /// <summary>Starting, and not a member yet.</summary>
    Joining = 1,

    /// <summary>Not responding, but not declared dead yet.</summary>
    Unreachable = 2,

    /// <summary>Responding, but unable to reach the database.</summary>
    NoDatabase = 3,

    /// <summary>Leaving the cluster gracefully.</summary>
    Stopping = 4,

    /// <summary>Has left the cluster gracefully.</summary>
    Stopped = 5,

    /// <summary>Declared dead by other silos.</summary>
    Lost = 6,
}
