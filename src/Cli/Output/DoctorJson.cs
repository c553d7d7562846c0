namespace OpSync.Cli.Output;

/// <summary>What <c>opsync doctor --json</c> prints.</summary>
internal sealed record DoctorJson
{
    /// <summary>False if any check requires action.</summary>
    public required bool Ok { get; init; }

    public required string Text { get; init; }

    public required IReadOnlyList<CheckJson> Trials { get; init; }
}

/// <param name="Level">ok, notice, warning or critical.</param>
internal sealed record CheckJson(string About, string Level, string Text, string? Advice);
