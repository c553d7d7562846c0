using Npgsql;
using OpSync.Codec.Primitives;
using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>Migrations: once, in order, by one process at a time, and never on a database that is not ours.</summary>
public sealed class PostgresSchemaTests : IAsyncLifetime
{
    private PostgresOptions _options = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _options = await SharedPostgres.NewSchemaAsync();

    public async ValueTask DisposeAsync()
    {
        if (_options is not null) await SharedPostgres.DropAsync(_options);
    }

    [Fact]
    public async Task Migrate_applies_everything_once()
    {
        IReadOnlyList<PostgresMigration> applied = await PostgresDatabase.MigrateAsync(_options, Token);
        Assert.Equal(PostgresMigration.All, applied);
        Assert.Equal(
            [
                "0001-orleans", "0002-state", "0003-blocks", "0004-grain-state", "0005-headers", "0006-trie", "0007-runs",
                "0008-pages",
                "0009-members",
                "0010-reorganisations", "0011-neighbours", "0012-receipts",
            ],
            applied.Select(m => m.Name));
        Assert.Empty(await PostgresDatabase.MigrateAsync(_options, Token));
    }

    [Fact]
    public async Task Migrate_by_several_processes_at_once_applies_everything_once()
    {
        IReadOnlyList<PostgresMigration>[] applied = await Task.WhenAll(
            Enumerable.Range(0, 5).Select(_ => PostgresDatabase.MigrateAsync(_options, Token)));
        Assert.Equal(PostgresMigration.All, applied.SelectMany(a => a));
    }

    [Fact]
    public async Task Failed_migration_rolls_back_all_tables_it_created()
    {
        await ExecuteAsync("CREATE TABLE opsync_state (foreign_to_us integer)");
        await Assert.ThrowsAsync<IOException>(() => PostgresDatabase.MigrateAsync(_options, Token));
        Assert.Equal(["opsync_state"], await TablesAsync());
    }

    [Fact]
    public async Task Newer_schema_is_rejected_and_unchanged()
    {
        await PostgresDatabase.MigrateAsync(_options, Token);
        await ExecuteAsync(
            $"INSERT INTO opsync_migrations (number, name, checksum) VALUES ({PostgresMigration.All.Count + 1}, "
            + $"'0099-later', '\\x00')");
        DatabaseRefusedException migrate = await Assert.ThrowsAsync<DatabaseRefusedException>(
            () => PostgresDatabase.MigrateAsync(_options, Token));
        DatabaseRefusedException open = await Assert.ThrowsAsync<DatabaseRefusedException>(
            () => PostgresDatabase.OpenAsync(_options with { MigrateAtStart = false }, null, Token));
        Assert.Equal((DatabaseRefusal.NewerSchema, DatabaseRefusal.NewerSchema), (migrate.Reason, open.Reason));
        Assert.Contains("0099-later", migrate.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Applied_migration_with_another_checksum_is_rejected()
    {
        await PostgresDatabase.MigrateAsync(_options, Token);
        await ExecuteAsync("UPDATE opsync_migrations SET checksum = '\\x00' WHERE number = 2");
        DatabaseRefusedException refused = await Assert.ThrowsAsync<DatabaseRefusedException>(
            () => PostgresDatabase.MigrateAsync(_options, Token));
        Assert.Equal(DatabaseRefusal.ChangedMigration, refused.Reason);
        Assert.Contains("0002-state", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Older_schema_is_brought_up_to_date()
    {
        await PostgresDatabase.QueryAsync(
            _options, c => PostgresSchema.MigrateAsync(c, [.. PostgresMigration.All.Take(2)], Token), Token);
        Assert.Equal(PostgresMigration.All.Skip(2), await PostgresDatabase.MigrateAsync(_options, Token));
    }

    [Fact]
    public async Task Open_with_migration_disabled_fails_without_changes_until_the_schema_is_migrated()
    {
        DatabaseRefusedException refused = await Assert.ThrowsAsync<DatabaseRefusedException>(
            () => PostgresDatabase.OpenAsync(_options with { MigrateAtStart = false }, null, Token));
        Assert.Equal(DatabaseRefusal.NotMigrated, refused.Reason);
        Assert.Contains("opsync migrate", refused.Message, StringComparison.Ordinal);
        Assert.Empty(await TablesAsync());
        await PostgresDatabase.MigrateAsync(_options, Token);
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(
            _options with { MigrateAtStart = false }, null, Token);
    }

    [Fact]
    public async Task Chain_with_another_genesis_is_rejected()
    {
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(_options, null, Token);
        await database.OpenBlocksAsync(TestChain.Identity, Token);
        ChainIdentity other = TestChain.Identity with { GenesisHash = default(Hash32) };
        DatabaseRefusedException refused = await Assert.ThrowsAsync<DatabaseRefusedException>(
            () => database.OpenBlocksAsync(other, Token));
        Assert.Equal(DatabaseRefusal.OtherChain, refused.Reason);
        await database.OpenBlocksAsync(new ChainIdentity(ulong.MaxValue, default), Token);
        await database.OpenBlocksAsync(TestChain.Identity, Token);
    }

    [Theory]
    [InlineData("")]
    [InlineData("Database=x")]
    [InlineData("Host=h;Password=hunter2;Nonsense=1")]
    public void Invalid_connection_string_is_rejected_without_echoing_it(string text)
    {
        DatabaseRefusedException refused = Assert.Throws<DatabaseRefusedException>(
            () => new PostgresOptions { ConnectionString = text }.CheckConnectionString());
        Assert.Equal(DatabaseRefusal.BadConnectionString, refused.Reason);
        Assert.DoesNotContain("hunter2", refused.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connection_string_limits_override_the_options()
    {
        await using (PostgresDatabase database = await PostgresDatabase.OpenAsync(_options, null, Token))
        {
            NpgsqlConnectionStringBuilder text = new(database.Source.ConnectionString);
            Assert.Equal((8, 15, "opsync"), (text.MaxPoolSize, text.CommandTimeout, text.ApplicationName));
        }
        PostgresOptions spelled = _options with
        {
            ConnectionString = _options.ConnectionString + ";MaxPoolSize=5;Command Timeout=9;Application Name=mine"
        };
        await using (PostgresDatabase database = await PostgresDatabase.OpenAsync(spelled, null, Token))
        {
            NpgsqlConnectionStringBuilder text = new(database.Source.ConnectionString);
            Assert.Equal((5, 9, "mine"), (text.MaxPoolSize, text.CommandTimeout, text.ApplicationName));
        }
    }

    [Fact]
    public async Task Unreachable_server_is_identified_in_the_error()
    {
        PostgresOptions options =
            new() { ConnectionString = "Host=/nowhere;Username=u;Password=hunter2;Database=d", RetryTime = TimeSpan.Zero };
        StoreUnavailableException failed = await Assert.ThrowsAsync<StoreUnavailableException>(
            () => PostgresDatabase.OpenAsync(options, null, Token));
        Assert.Contains("/nowhere", failed.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", failed.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Second_process_waits_until_the_first_releases_the_lock()
    {
        await using PostgresDatabase mine = await PostgresDatabase.OpenAsync(_options, null, Token),
            theirs = await PostgresDatabase.OpenAsync(_options, null, Token);
        PostgresSchemaLock first = await PostgresSchemaLock.TakeAsync(mine, null, Token);
        Task<PostgresSchemaLock> second = PostgresSchemaLock.TakeAsync(theirs, null, Token);
        Assert.False(second.IsCompleted);
        await first.DisposeAsync();
        PostgresSchemaLock taken = await second;
        Assert.False(taken.Lost.IsCompleted);
        await taken.DisposeAsync();
    }

    [Fact]
    public async Task Exclusive_schema_lock_waits_until_all_shared_locks_are_released()
    {
        await using PostgresDatabase one = await PostgresDatabase.OpenAsync(_options, null, Token),
            other = await PostgresDatabase.OpenAsync(_options, null, Token),
            alone = await PostgresDatabase.OpenAsync(_options, null, Token);
        PostgresSchemaLock first = await PostgresSchemaLock.TakeAsync(one, null, Token, isShared: true);
        PostgresSchemaLock second = await PostgresSchemaLock.TakeAsync(other, null, Token, isShared: true);
        Task<PostgresSchemaLock> up = PostgresSchemaLock.TakeAsync(alone, null, Token);
        await first.DisposeAsync();
        Assert.False(up.IsCompleted);
        await second.DisposeAsync();
        await (await up).DisposeAsync();
    }

    private async Task ExecuteAsync(string sql)
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(_options.ConnectionString);
        await using NpgsqlCommand command = source.CreateCommand(sql);
        await command.ExecuteNonQueryAsync(Token);
    }

    private async Task<IReadOnlyList<string>> TablesAsync()
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(_options.ConnectionString);
        await using NpgsqlCommand command = source.CreateCommand(
            "SELECT tablename FROM pg_tables WHERE schemaname = current_schema()");
        await using NpgsqlDataReader reader = await command.ExecuteReaderAsync(Token);
        List<string> tables = [];
        while (await reader.ReadAsync(Token)) tables.Add(reader.GetString(0));
        return tables;
    }
}
