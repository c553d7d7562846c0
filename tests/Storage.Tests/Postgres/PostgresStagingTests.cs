using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>The temporary table through which groups are appended.</summary>
public sealed class PostgresStagingTests : IAsyncLifetime
{
    private static readonly TestChain Chain = new(1);

    private PostgresOptions? _options;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _options = await SharedPostgres.NewSchemaAsync();

    public async ValueTask DisposeAsync()
    {
        if (_options is not null) await SharedPostgres.DropAsync(_options);
    }

    [Theory]
    [InlineData("SET temp_buffers = '8MB'", "12MB")]
    [InlineData("SET temp_buffers = '32MB'", "32MB")]
    [InlineData("SET temp_buffers = '8MB'; CREATE TEMPORARY TABLE used AS SELECT 1 AS n", "8MB")]
    public async Task Append_raises_temp_buffers_unless_they_are_larger_or_in_use(string setup, string expected)
    {
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(_options!, null, Token);
        await using PostgresBlockStore store = await database.OpenBlocksAsync(TestChain.Identity, Token);
        await store.AppendAsync([Chain.Item(1)], Token);   // creates the partition without the temporary table
        await using NpgsqlConnection connection = await database.Source.OpenConnectionAsync(Token);
        await connection.ExecuteAsync(setup);

        await PostgresBlockWriter.AppendAsync(connection, (long)store.ChainId, new AppendGroup(Chain.Items(2, 5)));

        Assert.Equal(expected, await connection.ScalarAsync("SHOW temp_buffers"));
        Assert.Equal(5, await store.CountAsync(Token));
    }
}
