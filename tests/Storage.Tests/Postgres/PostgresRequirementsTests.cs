using Npgsql;
using OpSync.Storage.Postgres;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>Detection of poolers, missing privileges and unsafe server settings.</summary>
public sealed class PostgresRequirementsTests : IAsyncLifetime
{
    private PostgresOptions _options = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Schema => new NpgsqlConnectionStringBuilder(_options.ConnectionString).SearchPath!;

    /// <summary>Options with which the schema's functions hide the built-in ones.</summary>
    private PostgresOptions Shadowed => With($"Search Path={Schema},pg_catalog");

    public async ValueTask InitializeAsync() => _options = await SharedPostgres.NewSchemaAsync();

    public async ValueTask DisposeAsync()
    {
        if (_options is not null) await SharedPostgres.DropAsync(_options);
    }

    /// <summary>The process IDs are those that a client sees behind each kind of pooler.</summary>
    [Theory]
    [InlineData("-1", DatabaseRefusal.SharedSessions)]   // reuses its latest session
    [InlineData("-(nextval('calls') % 2)::int", DatabaseRefusal.SharedSessions)]   // rotates two sessions
    [InlineData("-pg_catalog.pg_backend_pid()", null)]   // session mode
    public async Task Pooler_is_refused_only_if_it_shares_sessions(string processId, DatabaseRefusal? expected)
    {
        await PostgresDatabase.MigrateAsync(_options, Token);
        await ExecuteAsync("CREATE SEQUENCE calls");
        await ExecuteAsync($"CREATE FUNCTION pg_backend_pid() RETURNS int LANGUAGE sql AS $$ SELECT {processId} $$");
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(Shadowed, null, Token);

        Assert.Equal(expected, await RefusalOfAsync(LockAsync()));
        Assert.Equal(expected, await RefusalOfAsync(PostgresRequirements.CheckAsync(Shadowed, Token)));
        Assert.Equal(expected, await RefusalOfAsync(PostgresDatabase.InspectAsync(Shadowed, Token)));

        async Task LockAsync() => await (await PostgresSchemaLock.TakeAsync(database, null, Token)).DisposeAsync();
    }

    [Theory]
    [InlineData("server_version_num", "120022", "PostgreSQL 13", Severity.Critical)]
    [InlineData("transaction_read_only", "on", "does not accept writes", Severity.Critical)]
    [InlineData("fsync", "off", "fsync = on", Severity.Notice)]
    [InlineData("autovacuum", "off", "autovacuum = on", Severity.Notice)]
    public async Task Unsupported_server_setting_is_reported(string name, string value, string text, Severity level)
    {
        await ExecuteAsync($"""
            CREATE FUNCTION current_setting(setting text) RETURNS text LANGUAGE sql
              AS $$ SELECT CASE setting WHEN '{name}' THEN '{value}' END $$
            """);

        PostgresFinding finding = Assert.Single(await PostgresRequirements.CheckAsync(Shadowed, Token));

        Assert.Equal(level, finding.Level);
        Assert.Contains(text, finding.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("all", "-1", "-1", true)]
    [InlineData("none", "1s", "-1", true)]
    [InlineData("all", "1s", "1kB", false)]
    [InlineData("ddl", "-1", "-1", false)]
    public async Task Server_that_would_log_whole_blocks_is_reported(
        string statements, string duration, string length, bool isReported)
    {
        await ExecuteAsync($"""
            CREATE FUNCTION current_setting(setting text) RETURNS text LANGUAGE sql AS $$ SELECT CASE setting
              WHEN 'log_statement' THEN '{statements}' WHEN 'log_min_duration_statement' THEN '{duration}'
              WHEN 'log_parameter_max_length' THEN '{length}' END $$
            """);

        IReadOnlyList<PostgresFinding> findings = await PostgresRequirements.CheckAsync(Shadowed, Token);

        Assert.Equal(isReported, findings.Any(static f => f.Text.Contains("log_parameter_max_length", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Asynchronous_standby_and_few_free_connections_are_notices()
    {
        await ExecuteAsync("CREATE VIEW pg_stat_replication AS SELECT 1");
        await ExecuteAsync("CREATE VIEW pg_stat_database AS SELECT current_setting('max_connections')::int - 5 AS numbackends");

        IReadOnlyList<PostgresFinding> findings = await PostgresRequirements.CheckAsync(Shadowed, Token);

        Assert.All(findings, static f => Assert.Equal(Severity.Notice, f.Level));
        Assert.Matches("synchronous_standby_names.*max_connections", string.Concat(findings.Select(static f => f.Text)));
    }

    [Theory]
    [InlineData("Host=db;SSL Mode=Require", true)]
    [InlineData("Host=localhost,db:5433", true)]
    [InlineData("Host=db;SSL Mode=VerifyFull", false)]
    [InlineData("Host=/run/postgresql,localhost:5433,127.0.0.1,[::1]:5433", false)]
    public void Only_a_remote_server_needs_a_verified_certificate(string connection, bool isReported) =>
        Assert.Equal(isReported, PostgresRequirements.IsUnverified(new NpgsqlConnectionStringBuilder(connection)));

    [Fact]
    public async Task Role_needs_the_schema_privileges_and_must_own_the_tables()
    {
        // A built-in role, because a new one would outlive the schema.
        PostgresOptions limited = With("Options=-c role=pg_monitor");
        Assert.Contains("USAGE", Assert.Single(await FaultsOfAsync(limited)), StringComparison.Ordinal);

        await ExecuteAsync($"GRANT USAGE ON SCHEMA {Schema} TO pg_monitor");
        Assert.Contains("CREATE on", Assert.Single(await FaultsOfAsync(limited)), StringComparison.Ordinal);

        await ExecuteAsync($"GRANT CREATE ON SCHEMA {Schema} TO pg_monitor");
        Assert.Empty(await FaultsOfAsync(limited));

        await PostgresDatabase.MigrateAsync(_options, Token);
        Assert.Contains("does not own", Assert.Single(await FaultsOfAsync(limited)), StringComparison.Ordinal);
        Assert.Empty(await FaultsOfAsync(_options with { MigrateAtStart = false }));
    }

    [Fact]
    public async Task Empty_schema_stays_empty_and_fails_only_if_the_service_may_not_migrate_it()
    {
        Assert.Empty(await FaultsOfAsync(_options));
        Assert.Equal(DatabaseRefusal.NotMigrated, await RefusalOfAsync(FaultsOfAsync(_options with { MigrateAtStart = false })));
    }

    private static async Task<IEnumerable<string>> FaultsOfAsync(PostgresOptions options) =>
        from finding in await PostgresRequirements.CheckAsync(options, Token)
        where finding.Level > Severity.Notice
        select finding.Text;

    private static async Task<DatabaseRefusal?> RefusalOfAsync(Task call)
    {
        Exception? error = await Record.ExceptionAsync(() => call);
        return error is null ? null : Assert.IsType<DatabaseRefusedException>(error).Reason;
    }

    private PostgresOptions With(string setting) => _options with
    {
        ConnectionString = new NpgsqlConnectionStringBuilder($"{_options.ConnectionString};{setting}").ConnectionString,
    };

    private async Task ExecuteAsync(string sql)
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(_options.ConnectionString);
        await using NpgsqlCommand command = source.CreateCommand(sql);
        await command.ExecuteNonQueryAsync(Token);
    }
}
