using System.Text.RegularExpressions;
using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>A query locks the partitions that it reads, however many others there are.</summary>
public sealed class PostgresLockTests : IAsyncLifetime
{
    private static readonly TestChain Chain = new(1);

    private PostgresOptions? _options;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _options = await SharedPostgres.NewSchemaAsync() with { PageLength = 100 };

    public async ValueTask DisposeAsync()
    {
        if (_options is not null) await SharedPostgres.DropAsync(_options);
    }

    /// <summary>By default, the server tries a generic plan at the sixth execution of a prepared statement.</summary>
    [Theory]
    [InlineData("", true)]
    [InlineData(";Max Auto Prepare=0", false)]
    public async Task Repeated_query_is_prepared_unless_disabled_and_locks_only_its_partition(string setting, bool isPrepared)
    {
        const string sql = "SELECT hash FROM opsync_canonical WHERE chain_id = $1 AND number = $2";
        PostgresOptions options = _options! with { ConnectionString = _options!.ConnectionString + setting };
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(options, null, Token);
        await using PostgresBlockStore store = await database.OpenBlocksAsync(TestChain.Identity, Token);
        await store.AppendAsync([Chain.Item(1), Chain.Item(101), Chain.Item(201)], Token);
        await using NpgsqlConnection connection = await database.Source.OpenConnectionAsync(Token);
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync(Token);

        for (int i = 0; i < 20; i++) await connection.ScalarAsync(sql, (long)store.ChainId, 101L);

        Assert.Equal(1, await CountLockedTablesAsync(connection));
        const string findSql = "SELECT EXISTS (SELECT FROM pg_prepared_statements WHERE statement = $1)";
        Assert.Equal(isPrepared, await connection.ScalarAsync(findSql, sql) is true);
    }

    [Fact]
    public async Task Size_update_of_an_old_database_takes_as_many_locks_as_on_the_first_day_once_it_is_migrated()
    {
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(_options!, null, Token);
        await using PostgresBlockStore store = await database.OpenBlocksAsync(TestChain.Identity, Token);
        await using NpgsqlConnection connection = await database.Source.OpenConnectionAsync(Token);
        await store.AppendAsync(Chain.Items(1, 99), Token);
        (long Locks, long Bytes) firstDay = await UpdateSizeAsync();
        await store.AppendAsync([.. Enumerable.Range(1, 10).Select(static page => Chain.Item(100 * (ulong)page))], Token);

        // Restore the function as version 0.4.0 has it.
        string released = PostgresMigration.All.Single(static m => m.Name == "0011-neighbours").Sql;
        string function = Regex.Match(released, @"FUNCTION opsync_page_bytes.*?\$body\$;", RegexOptions.Singleline).Value;
        await connection.ExecuteAsync($"CREATE OR REPLACE {function}");
        (long Locks, long Bytes) before = await UpdateSizeAsync();
        Assert.Equal((true, firstDay.Bytes), (before.Locks >= firstDay.Locks + 10, before.Bytes));

        Assert.Empty(await PostgresDatabase.MigrateAsync(_options!, Token));

        (long Locks, long Bytes) after = await UpdateSizeAsync();
        Assert.Equal(firstDay, after);

        async Task<(long Locks, long Bytes)> UpdateSizeAsync()
        {
            await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync(Token);
            object? bytes = await connection.ScalarAsync("UPDATE opsync_pages SET bytes = 0 WHERE page = 0 RETURNING bytes");
            return (await CountLockedTablesAsync(connection), (long)bytes!);
        }
    }

    /// <summary>Only the schema's tables count, because a session also locks catalogs when it first reads them.</summary>
    private static async Task<long> CountLockedTablesAsync(NpgsqlConnection connection) => (long)(await connection.ScalarAsync("""
        SELECT count(*) FROM pg_locks l JOIN pg_class c ON c.oid = l.relation
        WHERE l.pid = pg_backend_pid() AND c.relnamespace = current_schema()::regnamespace AND c.relkind = 'r'
        """))!;
}
