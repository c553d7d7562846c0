using System.Text.Json.Serialization;

namespace OpSync.Contracts.Nodes;

/// <summary>Status of the other instance of the HA pair.</summary>
/// <remarks>Sent between grains and served as JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.pair-report")]
public sealed record PairReport
{
    /// <summary>Part of the pair's protocol, which has no other signal of a mismatch. Do not reword it.</summary>
    private const string MismatchPrefix = "The configurations of the HA pair differ in";

    /// <summary>Scheme, host and port.</summary>
    [Id(0)] public required string Address { get; init; }

    /// <summary>Reason why the other instance is unreachable; null if it is reachable.</summary>
    [Id(1)] public string? Problem { get; init; }

    /// <summary>The other instance's last reported health status; null if no recent message was received.</summary>
    [Id(2)] public string? Verdict { get; init; }

    /// <summary>Keys of the fleet incidents for which that instance has sent alerts.</summary>
    [Id(3), JsonIgnore] public string[] Told { get; init; } = [];

    /// <summary>True if the other instance sends alerts for both, as long as its messages keep arriving.</summary>
    [Id(4), JsonIgnore] public bool IsSecond { get; init; }

    /// <summary>Human-readable summary of which instance drives the clients; or null.</summary>
    [Id(110), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string? Note { get; init; }

    /// <summary>Descriptions of the chain settings that differ between the instances; null if unknown.</summary>
    [Id(111), JsonIgnore] public string[]? ChainDifferences { get; init; }

    /// <summary>Returns the text of a configuration mismatch, in the form that the other instance recognizes.</summary>
    public static string DescribeMismatch(string[] differences) => $"{MismatchPrefix} {string.Join("; ", differences)}.";

    /// <summary>True if the other instance's last status includes a configuration mismatch.</summary>
    public bool ReportsMismatch() => Verdict?.Contains(MismatchPrefix, StringComparison.Ordinal) == true;
}
