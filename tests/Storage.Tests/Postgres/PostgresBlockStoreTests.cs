using System.Text.Json.Nodes;
using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>The contract of every block store, on PostgreSQL.</summary>
public sealed class PostgresBlockStoreTests : BlockStoreContract
{
    private PostgresOptions? _options;
    private PostgresDatabase? _database;

    [Fact]
    public async Task Head_is_found_below_many_blocks_of_a_lower_rank()
    {
        TestChain chain = new(1);
        await Store.AppendAsync([.. chain.Items(1, 10, TrustRank.Safe), .. chain.Items(11, 200, TrustRank.Signed)], Token);

        Assert.Equal(chain.Block(10).Id, await Store.GetHeadAsync(TrustRank.Safe, Token));
        Assert.Equal(chain.Block(200).Id, await Store.GetHeadAsync(TrustRank.Signed, Token));
    }

    [Fact]
    public async Task Page_query_looks_up_each_block_once_before_the_tables_are_analyzed()
    {
        await Store.AppendAsync(new TestChain(1).Items(1, 1_000), Token);

        object? text = await _database!.RunAsync(_database.StateGate, connection => connection.ScalarAsync(
            $"EXPLAIN (ANALYZE, FORMAT JSON) {PostgresPageQuery.Sql}", (long)TestChain.Identity.ChainId, 1L, 256L,
            (short)TrustRank.Signed, long.MaxValue), Token);

        JsonNode plan = JsonNode.Parse((string)text!)![0]!["Plan"]!;
        Assert.Equal(256, (double)plan["Actual Rows"]!);
        Assert.InRange(CountScannedRows(plan), 2 * 256, 2_000 + 256);
        Assert.DoesNotContain("Join Filter", (string)text!, StringComparison.Ordinal);

        static double CountScannedRows(JsonNode node) => node["Relation Name"] is null
            ? node["Plans"]?.AsArray().Sum(static child => CountScannedRows(child!)) ?? 0
            : ((double)node["Actual Rows"]! + ((double?)node["Rows Removed by Filter"] ?? 0)) * (double)node["Actual Loops"]!;
    }

    [Fact]
    public async Task Gateway_finds_only_the_chains_that_a_silo_has_created()
    {
        TestChain chain = new(1);
        await Store.AppendAsync(chain.Items(1, 3), Token);
        await using PostgresGatewayStores gateway = new(_options!, chainIds: []);

        IBlockStore? found = await gateway.FindAsync(TestChain.Identity, Token);

        Assert.True(TestChain.Same(chain.Block(2), await found!.GetAsync(2, TrustRank.Signed, Token)));
        Assert.Null(await gateway.FindAsync(new ChainIdentity(902, TestChain.Identity.GenesisHash), Token));
        Assert.Equal([TestChain.Identity], await PostgresChains.ListAsync(_options!, Token));
    }

    [Theory]
    [InlineData("off", false)]
    [InlineData("on", true)]
    public async Task Gateway_notices_that_a_read_only_session_has_responded(string readOnly, bool isStandby)
    {
        await Store.AppendAsync(new TestChain(1).Items(1, 3), Token);
        NpgsqlConnectionStringBuilder text = new(_options!.ConnectionString)
        {
            Options = $"-c default_transaction_read_only={readOnly}",
        };
        await using PostgresGatewayStores gateway = new(_options with { ConnectionString = text.ConnectionString }, chainIds: []);

        for (int read = 0; read < 2; read++)
        {
            Func<bool> hasUsedStandby = gateway.WatchForStandby();
            IBlockStore? found = await gateway.FindAsync(TestChain.Identity, Token);
            Assert.NotNull(await found!.GetAsync(2, TrustRank.Signed, Token));
            Assert.Equal(isStandby, hasUsedStandby());
        }
    }

    protected override async ValueTask<IBlockStore> OpenAsync()
    {
        _options = await SharedPostgres.NewSchemaAsync();
        _database = await PostgresDatabase.OpenAsync(_options, null, Token);
        return await _database.OpenBlocksAsync(TestChain.Identity, Token);
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        if (_database is null) return;
        await _database.DisposeAsync();
        await SharedPostgres.DropAsync(_options!);
    }
}
