using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Hosting;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Diagnostics;

/// <c>opsync upgrade-check</c>: reports how this version would handle data stored by another version. Read-only.
internal static class UpgradeCheckCommand
{
    /// <summary>Index rows that a slow machine reads per second.</summary>
    private const double RowsPerSecond = 300_000;

    public static Command Create()
    {
        Option<string?> dataDir = CommonOptions.ServiceDir();
        Option<string?> postgres = CommonOptions.Postgres();
        Option<bool> json = CommonOptions.Json();
        Command command = new(
            "upgrade-check",
            "Check whether this version can open existing data, how long migration takes, and whether rollback is possible.")
        {
            dataDir, postgres, json,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            (string directory, string? database) = (parsed.GetValue(dataDir), parsed.GetValue(postgres)) switch
            {
                (null, null) => AmbientConfig.Stores(),
                var (named, connection) => (named ?? "", connection),
            };
            List<CheckResult> checks = [];
            if (database is not null) checks.AddRange(await CheckDatabaseAsync(database, cancellationToken));
            if (directory.Length > 0 && (database is null || Directory.Exists(directory)))
                checks.AddRange(CheckDirectory(directory, isAll: database is null));
            return CheckPrinter.Print(checks, parsed.GetValue(json), "This version supports the format of the stored data.");
        });
        return command;
    }

    private static IEnumerable<CheckResult> CheckDirectory(string directory, bool isAll)
    {
        IReadOnlyList<StoredFile> files;
        try
        {
            files = Directory.Exists(directory) ? StoredFile.List(AmbientConfig.Paths(directory)) : [];
        }
        catch (DataDirectoryException e)
        {
            return [new CheckResult(directory, Severity.Critical, e.Message)];
        }

        return files.Count > 0 || !isAll
            ? files.Select(Evaluate)
            : throw new UsageException($"'{directory}' contains no OpSync data. Specify the data directory with --data-dir.");
    }

    private static CheckResult Evaluate(StoredFile file) => Evaluate(
        file.Name, file.Newest - file.Schema, $"schema {file.Schema} becomes {file.Newest}", file.Blocks,
        "Create a backup first: 'opsync backup DIR'.");

    private static async Task<CheckResult[]> CheckDatabaseAsync(string connection, CancellationToken cancellationToken)
    {
        PostgresOptions options = new() { ConnectionString = connection };
        try
        {
            options.CheckConnectionString();
        }
        catch (DatabaseRefusedException e)
        {
            throw new UsageException(e.Message);
        }

        CheckResult schema = await CheckSchemaAsync(options, cancellationToken);
        if (schema.NeedsAction) return [schema];

        // Only a notice, because the silos' new configuration may already have a key.
        List<CheckResult> checks = [schema, .. await StoredSecretsCheck.RunAsync(options, Severity.Notice, cancellationToken)];
        checks.AddRange(await SiloReleaseCheck.RunAsync(options, cancellationToken));

        // This command has no configuration, so the membership table shows whether a member key is needed.
        if (await PostgresMembers.RanWithoutTlsAsync(options, cancellationToken))
            checks.AddRange(await DatabaseChecks.CheckMemberKeyAsync(options, cancellationToken));
        return [.. checks];
    }

    private static async Task<CheckResult> CheckSchemaAsync(PostgresOptions options, CancellationToken cancellationToken)
    {
        const string about = "PostgreSQL";
        try
        {
            (int applied, long blocks) = await PostgresDatabase.InspectAsync(options, cancellationToken);
            int newest = PostgresMigration.All.Count;
            return applied == 0 ? new CheckResult(about, null, "The database is empty. The first start creates the tables.")
                : Evaluate(about, newest - applied, $"schema {applied} becomes {newest}", blocks,
                    "Create a backup first, for example with pg_dump.");
        }
        catch (DatabaseRefusedException e)
        {
            return new CheckResult(about, Severity.Critical, e.Message);
        }
    }

    private static CheckResult Evaluate(string about, int steps, string change, long blocks, string advice)
    {
        if (steps == 0)
            return new CheckResult(about, null, "No migration is needed. The version that wrote the data can still open it.");
        string time = blocks == 0 ? "immediately" : $"within about {DisplayFormat.Duration(Math.Max(1, blocks / RowsPerSecond))}";
        return new CheckResult(about, Severity.Notice,
            $"Migration needed: {change} at the first start, {time}. The older version cannot open it after that.", advice);
    }
}
