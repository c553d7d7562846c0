using OpSync.Storage.Postgres;

namespace OpSync.Cli.Diagnostics;

/// <summary>Checks the configured PostgreSQL database, without modifying it.</summary>
internal static class DatabaseChecks
{
    public const string About = "PostgreSQL";

    public static async Task<IReadOnlyList<CheckResult>> RunAsync(PostgresOptions options, CancellationToken cancellationToken)
    {
        try
        {
            IReadOnlyList<PostgresFinding> findings =
                await PostgresRequirements.CheckAsync(options with { RetryTime = TimeSpan.Zero }, cancellationToken);
            if (findings.Count == 0) return [new CheckResult(About, null, "The server, role and schema meet the requirements.")];
            return [.. findings.Select(static f => new CheckResult(About, f.Level, f.Text))];
        }
        catch (IOException e)
        {
            return [new CheckResult(About, Severity.Critical, e.Message)];
        }
    }
}
