namespace OpSync.Contracts;

/// <summary>Estimated remaining time, in seconds.</summary>
public sealed record TimeLeftReport
{
    /// <summary>Lower estimate.</summary>
    public required double? LowSeconds { get; init; }

    /// <summary>Upper estimate.</summary>
    public required double? HighSeconds { get; init; }

    /// <summary>Reason why there is no estimate, or null.</summary>
    public required string? Unknown { get; init; }

    internal static TimeLeftReport Of(TimeSpan? low, TimeSpan? high, string unknown) => new()
    {
        LowSeconds = low is { } least ? Math.Round(least.TotalSeconds, 1) : null,
        HighSeconds = high is { } most ? Math.Round(most.TotalSeconds, 1) : null,
        Unknown = unknown.Length > 0 ? unknown : null,
    };

    internal (TimeSpan? Low, TimeSpan? High, string Unknown) ToSpans() => (
        LowSeconds is { } low ? TimeSpan.FromSeconds(low) : null, HighSeconds is { } high ? TimeSpan.FromSeconds(high) : null,
        Unknown ?? "");
}
