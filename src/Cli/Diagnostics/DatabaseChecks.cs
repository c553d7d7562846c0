using OpSync.Hosting.Configuration;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Diagnostics;

/// <summary>Checks the configured PostgreSQL database, without modifying it.</summary>
internal static class DatabaseChecks
{
    public const string About = "PostgreSQL";

    public static async Task<IReadOnlyList<CheckResult>> RunAsync(
        PostgresOptions options, ServiceConfig config, CancellationToken cancellationToken)
    {
        try
        {
            options = options with { RetryTime = TimeSpan.Zero };
            IReadOnlyList<PostgresFinding> findings = await PostgresRequirements.CheckAsync(options, cancellationToken);
            List<CheckResult> checks = [.. findings.Select(static f => new CheckResult(About, f.Level, f.Text))];
            if (checks is []) checks.Add(new CheckResult(About, null, "The server, role and schema meet the requirements."));

            // A critical finding can mean that the tables are unreadable.
            if (checks.Exists(static c => c.Level == Severity.Critical)) return checks;
            checks.AddRange(await StoredSecretsCheck.FindUnencryptedAsync(options, Severity.Warning, cancellationToken));
            if (config.PreviousSecret is not null)
                checks.AddRange(await StoredSecretsCheck.CheckKeysAsync(options, config, cancellationToken));
            return checks;
        }
        catch (IOException e)
        {
            return [new CheckResult(About, Severity.Critical, e.Message)];
        }
    }
}
