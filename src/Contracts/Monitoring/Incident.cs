using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace OpSync.Contracts.Monitoring;

/// <summary>Something that is not well, or was not.</summary>
/// <remarks>For grains, and in JSON as it is.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.incident")]
public sealed record Incident
{
    /// <summary>Rises with each incident of the service.</summary>
    [Id(0)] public required long Id { get; init; }

    /// <summary>Stable name of what is wrong, for programs.</summary>
    [Id(1)] public required string Code { get; init; }

    /// <summary>How bad it is.</summary>
    [AllowedValues("notice", "warning", "critical")]
    [Id(2), JsonRequired, JsonConverter(typeof(EnumText<Severity>))] public Severity Level { get; init; }

    /// <summary>The chain that it is about; null for the whole service.</summary>
    [Id(3)] public ulong? ChainId { get; init; }

    /// <summary>The node that it is about; or null.</summary>
    [Id(4)] public string? Node { get; init; }

    /// <summary>The range that it is about, as the list of ranges names it; or null.</summary>
    [Id(5)] public string? Range { get; init; }

    /// <summary>The peer that it is about, as the list of peers names it; or null.</summary>
    [Id(10)] public string? Peer { get; init; }

    /// <summary>Incidents with the same cause have the same one here: that of the first of them. Null if a version told it that
    /// did not know.</summary>
    [Id(11)] public long? Cause { get; init; }

    /// <summary>What is wrong, and why, in a sentence or two that name neither chain nor node: those stand beside it.</summary>
    [Id(6)] public required string Text { get; init; }

    /// <summary>What to do; null if the text says it, or if there is nothing to do but to wait.</summary>
    [Id(7)] public string? Advice { get; init; }

    /// <summary>Since when.</summary>
    [Id(8)] public required DateTimeOffset Began { get; init; }

    /// <summary>When it was over; null while it is not.</summary>
    [Id(9)] public DateTimeOffset? Ended { get; init; }
}
