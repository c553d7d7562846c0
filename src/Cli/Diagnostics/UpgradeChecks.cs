using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Hosting;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Diagnostics;

/// <summary>The checks of <c>opsync upgrade-check</c>. They parse and connect as a start does, and write nothing.</summary>
internal sealed class UpgradeChecks(SettingValues values, CancellationToken cancellationToken)
{
    private const string Configuration = "configuration";

    /// <summary>Index rows that a slow machine reads per second.</summary>
    private const double RowsPerSecond = 300_000;

    /// <summary>Checks stored data without a configuration.</summary>
    public async Task<List<CheckResult>> CheckStoresAsync(string? directory, string? database)
    {
        List<CheckResult> checks = [];
        if (database is not null) checks.AddRange(await CheckDatabaseAsync(ValueParser.Database(database), config: null));
        if (string.IsNullOrEmpty(directory)) return checks;
        checks.AddRange(CheckDirectory(directory));
        if (checks is [])
            throw new UsageException($"'{directory}' contains no OpSync data. Specify the data directory with --data-dir.");
        if (database is null) checks.AddRange(CheckDisks(directory));
        return checks;
    }

    /// <summary>Checks a process's configuration and its stores. An error in one does not hide the other's.</summary>
    public async Task<List<CheckResult>> CheckMemberAsync(Role role)
    {
        ServiceConfig? config = new ServiceConfigParser(values, role).Parse();
        List<CheckResult> stores = [];
        if (values.Get(Settings.Postgres) is not { } connection)
        {
            if (role == Role.Up) stores.AddRange(CheckDirectory(values.DataDir));
        }
        else if (!values.Problems.Exists(static p => p.Path == Settings.Postgres.Path))
        {
            stores.AddRange(await CheckDatabaseAsync(config?.Postgres ?? ValueParser.Database(connection), config));
        }

        if (config is not null && !stores.Exists(static c => c.Level == Severity.Critical))
            ChainLoader.CheckStores(values, config, await StoredChains.ReadAsync(config, cancellationToken));

        List<CheckResult> checks =
            [.. values.FormatErrors().Select(static e => new CheckResult(Configuration, Severity.Critical, e))];
        if (checks is []) checks.Add(new CheckResult(Configuration, null, $"Valid for 'opsync {CommandOf(role)}'."));
        checks.AddRange(values.Warnings.Select(static w => new CheckResult(Configuration, Severity.Notice, w.ToString())));
        return [.. checks, .. stores];
    }

    private static string CommandOf(Role role) => role switch
    {
        Role.Silo => "silo",
        Role.Gateway => "gateway",
        _ => "up",
    };

    private static CheckResult[] CheckDirectory(string directory)
    {
        try
        {
            return Directory.Exists(directory) ? [.. StoredFile.List(AmbientConfig.Paths(directory)).Select(Evaluate)] : [];
        }
        catch (DataDirectoryException e)
        {
            return [new CheckResult(directory, Severity.Critical, e.Message)];
        }
    }

    private IEnumerable<CheckResult> CheckDisks(string directory)
    {
        bool isAllowed = values.Get(Settings.AllowNetworkDisk);
        foreach (string warning in DataPaths.Read(directory).All.Select(new MountCheck().FindNetworkDisk).OfType<string>())
        {
            yield return isAllowed
                ? new CheckResult("disk", Severity.Notice, warning)
                : new CheckResult("disk", Severity.Critical, warning, NetworkDisk.Override);
        }
    }

    /// <param name="config">Null if there is none, or if it is invalid.</param>
    private async Task<List<CheckResult>> CheckDatabaseAsync(PostgresOptions options, ServiceConfig? config)
    {
        List<CheckResult> checks = [];
        try
        {
            checks.Add(await CheckSchemaAsync(options));
            checks.AddRange(await CheckRunningSilosAsync(options, config));
            checks.AddRange(await StoredSecretsCheck.FindUnencryptedAsync(options, Severity.Notice, cancellationToken));
            if (config?.Role == Role.Silo)
                checks.AddRange(await StoredSecretsCheck.CheckKeysAsync(options, config, cancellationToken));
        }
        catch (IOException e)
        {
            checks.Add(new CheckResult(DatabaseChecks.About, Severity.Critical, e.Message));
        }

        return checks;
    }

    private async Task<CheckResult> CheckSchemaAsync(PostgresOptions options)
    {
        (int applied, long blocks) = await PostgresDatabase.InspectAsync(options, cancellationToken);
        if (applied == 0)
            return new CheckResult(DatabaseChecks.About, null, "The database is empty. The first start creates the tables.");
        int newest = PostgresMigration.All.Count;
        return Evaluate(
            DatabaseChecks.About, newest - applied, $"schema {applied} becomes {newest}", blocks,
            "Create a backup first, for example with pg_dump.");
    }

    /// <summary>Silos of another contract are only a notice, because this command is meant to run before they stop.</summary>
    private async Task<CheckResult[]> CheckRunningSilosAsync(PostgresOptions options, ServiceConfig? config)
    {
        try
        {
            if (config?.Silo.Cluster is null) await PostgresMembers.CheckAsync(options, "", self: null, cancellationToken);
            else await MemberAdmission.CheckAsync(config, cancellationToken);
            return [];
        }
        catch (DatabaseRefusedException e)
        {
            Severity level = e.Reason == DatabaseRefusal.OtherContract ? Severity.Notice : Severity.Critical;
            return [new CheckResult("cluster", level, e.Message)];
        }
    }

    private static CheckResult Evaluate(StoredFile file) => Evaluate(
        file.Name, file.Newest - file.Schema, $"schema {file.Schema} becomes {file.Newest}", file.Blocks,
        "Create a backup first: 'opsync backup DIR'.");

    private static CheckResult Evaluate(string about, int steps, string change, long blocks, string advice)
    {
        if (steps == 0)
            return new CheckResult(about, null, "No migration is needed. The version that wrote the data can still open it.");
        string time = blocks == 0 ? "immediately" : $"within about {DisplayFormat.Duration(Math.Max(1, blocks / RowsPerSecond))}";
        return new CheckResult(about, Severity.Notice,
            $"Migration needed: {change} at the first start, {time}. The older version cannot open it after that.", advice);
    }
}
