using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace OpSync.Contracts.Monitoring;

/// <summary>The result of one check of <c>opsync doctor</c>.</summary>
[GenerateSerializer, Immutable, Alias("opsync.check-report")]
public sealed record CheckReport
{
    /// <summary>Display name of the checked item.</summary>
    [Id(0)] public required string About { get; init; }

    /// <summary>The severity; omitted if the check passed.</summary>
    [AllowedValues(null, "notice", "warning", "critical")]
    [Id(1), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull), JsonConverter(typeof(EnumText<Severity>))]
    public Severity? Level { get; init; }

    /// <summary>Human-readable description of the result.</summary>
    [Id(2)] public required string Text { get; init; }

    /// <summary>The suggested fix, or null.</summary>
    [Id(3)] public string? Advice { get; init; }

    /// <summary>True if the check could not be run.</summary>
    [Id(4)] public bool Skipped { get; init; }

    /// <summary>Opaque keys by which <c>opsync doctor</c> matches the result with the status of the same item.</summary>
    [Id(5)] public string[]? Subjects { get; init; }
}
