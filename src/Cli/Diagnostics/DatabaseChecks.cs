using OpSync.Hosting.Cluster;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Diagnostics;

/// <summary>Checks the configured PostgreSQL database, without modifying it.</summary>
internal static class DatabaseChecks
{
    public const string About = "PostgreSQL";

    /// <param name="usesMemberKey">True for a silo without <c>cluster.tls</c>.</param>
    public static async Task<IReadOnlyList<CheckResult>> RunAsync(
        PostgresOptions options, bool usesMemberKey, CancellationToken cancellationToken)
    {
        try
        {
            options = options with { RetryTime = TimeSpan.Zero };
            IReadOnlyList<PostgresFinding> findings = await PostgresRequirements.CheckAsync(options, cancellationToken);
            List<CheckResult> checks = [.. findings.Select(static f => new CheckResult(About, f.Level, f.Text))];
            if (checks is []) checks.Add(new CheckResult(About, null, "The server, role and schema meet the requirements."));

            // A critical finding can mean that the tables are unreadable.
            if (checks.Exists(static c => c.Level == Severity.Critical)) return checks;
            checks.AddRange(await StoredSecretsCheck.RunAsync(options, Severity.Warning, cancellationToken));
            if (usesMemberKey) checks.AddRange(await CheckMemberKeyAsync(options, cancellationToken));
            return checks;
        }
        catch (IOException e)
        {
            return [new CheckResult(About, Severity.Critical, e.Message)];
        }
    }

    /// <summary>Reports a schema whose member key is missing or invalid.</summary>
    /// <exception cref="IOException">The database cannot be read.</exception>
    public static async Task<CheckResult[]> CheckMemberKeyAsync(PostgresOptions options, CancellationToken cancellationToken)
    {
        const string about = "member key";
        try
        {
            return await PostgresMemberKey.ReadAsync(options, cancellationToken) is (true, null)
                ? [new CheckResult(about, Severity.Notice, MemberAuthentication.Missing, MemberAuthentication.MissingAdvice)]
                : [];
        }
        catch (DatabaseRefusedException e)
        {
            return [new CheckResult(about, Severity.Critical, e.Message)];
        }
    }
}
