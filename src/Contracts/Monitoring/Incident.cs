using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace OpSync.Contracts.Monitoring;

/// <summary>An open or resolved incident.</summary>
/// <remarks>Sent between grains and served as JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.incident")]
public sealed record Incident
{
    /// <summary>Increases with each incident of the instance.</summary>
    [Id(0)] public required long Id { get; init; }

    /// <summary>Stable, machine-readable code of the problem.</summary>
    [Id(1)] public required string Code { get; init; }

    /// <summary>Severity.</summary>
    [AllowedValues("notice", "warning", "critical")]
    [Id(2), JsonRequired, JsonConverter(typeof(EnumText<Severity>))] public Severity Level { get; init; }

    /// <summary>The affected chain; null for the whole instance.</summary>
    [Id(3)] public ulong? ChainId { get; init; }

    /// <summary>The affected node; or null.</summary>
    [Id(4)] public string? Node { get; init; }

    /// <summary>The affected range, by the id used in range lists; or null.</summary>
    [Id(5)] public string? Range { get; init; }

    /// <summary>The affected peer, by the id used in peer lists; or null.</summary>
    [Id(10)] public string? Peer { get; init; }

    /// <summary>
    /// Groups incidents with the same cause: the id of the first of them. Null in an incident that was stored without it.
    /// </summary>
    [Id(11)] public long? Cause { get; init; }

    /// <summary>The problem and its cause, in a sentence or two. Omits the chain and node, which are separate fields.</summary>
    [Id(6)] public required string Text { get; init; }

    /// <summary>Suggested action; null if the text includes it or the only option is to wait.</summary>
    [Id(7)] public string? Advice { get; init; }

    /// <summary>Start time.</summary>
    [Id(8)] public required DateTimeOffset Began { get; init; }

    /// <summary>When the incident was resolved; null while it is open.</summary>
    [Id(9)] public DateTimeOffset? Ended { get; init; }

    /// <summary>True if the incident ended because its node was removed; otherwise omitted.</summary>
    [Id(120), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] public bool NodeRemoved { get; init; }
}
