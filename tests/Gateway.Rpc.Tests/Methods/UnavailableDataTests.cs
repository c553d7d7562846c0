using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Methods;

/// <summary>Data that exists but cannot be read is an error, never <c>null</c> or an empty list.</summary>
public sealed class UnavailableDataTests : IAsyncDisposable
{
    private const ulong Chain = Samples.ChainId;
    private const ulong Last = 20;

    private static readonly LoggedChain s_chain = LoggedChain.Make(Last);
    private static readonly RpcLimits ShortScan = new() { RecentBlocksMax = 2 };

    private readonly LogHost _host = new(s_chain, s_chain, Last);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task Logs_below_the_first_rollup_block_are_an_error()
    {
        (ChainSpec sample, BlockInfo first) = (s_chain.Spec, s_chain.Blocks[9].Facts);
        ChainSpec migrated = new(Chain, first.Id, first.Timestamp, sample.L1Genesis, sample.Forks, new BlockTime(10, 2_000));
        await using RpcHost host = await RpcHost.StartAsync(new GatewaySettings { Chains = [RpcHost.Chain(migrated)] });
        await s_chain.StoreAsync(host.Directory.Blocks, Token, 10..);
        foreach (ulong to in (ulong[])[5, 15])
            Assert.Equal(4444, (await host.ErrorAsync(Chain, "eth_getLogs", Query(1, to))).Code);
        Assert.Empty((await host.ResultAsync(Chain, "eth_getLogs", Query(10, 15)))!.AsArray());

        static string Query(ulong from, ulong to) =>
            $$"""[{"fromBlock":"0x{{from:x}}","toBlock":"0x{{to:x}}","address":"0x{{7:x40}}"}]""";
    }

    [Theory]
    [InlineData("eth_getTransactionReceipt", 503)]
    [InlineData("eth_getTransactionByHash", 429)]
    public async Task Lookup_of_an_old_transaction_fails_while_the_RPC_endpoint_fails_and_succeeds_afterwards(
        string method, int status)
    {
        string parameters = Report(inBlock: 3);
        await _host.StartAsync(Last, ShortScan);
        _host.Client.Refusal = _ => (status, "", null);
        Assert.Equal(-32603, (await _host.Rpc.ErrorAsync(Chain, method, parameters)).Code);
        _host.Client.Refusal = static _ => null;

        // The endpoint is in backoff after a 429.
        JsonObject response = await TestTime.UntilAsync(
            () => _host.Rpc.CallAsync(Chain, method, parameters), static r => r.ContainsKey("result"));
        Assert.Equal("0x3", (string?)response["result"]?["blockNumber"]);
    }

    [Fact]
    public async Task Old_transaction_while_the_endpoint_does_not_support_the_lookup_is_an_error()
    {
        string parameters = Report(inBlock: 3);
        await _host.StartAsync(Last, ShortScan);
        _host.Client.Refusal = static _ =>
            (403, """{"jsonrpc":"2.0","error":{"code":-32601,"message":"rpc method is not whitelisted"},"id":1}""", null);
        Assert.Equal(-32603, (await _host.Rpc.ErrorAsync(Chain, "eth_getTransactionReceipt", parameters)).Code);
    }

    [Fact]
    public async Task Transaction_in_a_pruned_block_is_an_error_and_one_above_the_head_is_null()
    {
        await _host.StartAsync(Last - 1, ShortScan);
        await _host.PruneAsync(10);
        Assert.Equal(-32603, (await _host.Rpc.ErrorAsync(Chain, "eth_getTransactionReceipt", Report(inBlock: 3))).Code);
        Assert.Null(await _host.Rpc.ResultAsync(Chain, "eth_getTransactionReceipt", Report(inBlock: Last)));
    }

    [Fact]
    public async Task Transaction_cached_as_not_found_is_found_once_its_block_is_older_than_the_scanned_blocks()
    {
        string parameters = Report(inBlock: 10);
        await _host.StartAsync(5, ShortScan);
        Assert.Null(await _host.Rpc.ResultAsync(Chain, "eth_getTransactionByHash", parameters));
        await _host.GrowAsync(6, Last);
        Assert.Equal(
            "0xa", (string?)(await _host.Rpc.ResultAsync(Chain, "eth_getTransactionByHash", parameters))?["blockNumber"]);
    }

    [Fact]
    public async Task Without_an_RPC_endpoint_a_transaction_in_a_block_gap_is_an_error_until_the_gap_is_filled()
    {
        await using RpcHost host = await RpcHost.StartAsync(new GatewaySettings { Chains = [RpcHost.Chain(s_chain.Spec)] });
        await s_chain.StoreAsync(host.Directory.Blocks, Token, ..5);
        await s_chain.StoreAsync(host.Directory.Blocks, Token, 17..);
        string parameters = Report(inBlock: 10);
        Assert.Equal(-32603, (await host.ErrorAsync(Chain, "eth_getTransactionByHash", parameters)).Code);
        await s_chain.StoreAsync(host.Directory.Blocks, Token, 5..17);
        Assert.Equal("0xa", (string?)(await host.ResultAsync(Chain, "eth_getTransactionByHash", parameters))?["blockNumber"]);
    }

    [Fact]
    public async Task Batch_of_old_transaction_receipts_reads_the_trust_rank_at_most_once_per_block()
    {
        JsonNode[] transactions =
            [.. ((ulong[])[3, 4]).Select(static n => JsonNode.Parse(s_chain.BlockJsonAt(n, isFull: true))!["transactions"]![1]!)];
        _host.Client.Transaction =
            hash => Encoding.UTF8.GetBytes(transactions.First(t => (string?)t["hash"] == hash).ToJsonString());
        int checks = 0;
        await _host.StartAsync(Last, ShortScan, grains => StubProxy.Over(grains, (method, _) =>
            method.ReturnType == typeof(IBlockReaderGrain) ? Count(grains.GetReader(Chain)) : null));
        IEnumerable<string> calls = transactions.Select(static (t, i) =>
            $$"""{"jsonrpc":"2.0","id":{{i}},"method":"eth_getTransactionReceipt","params":["{{t["hash"]}}"]}""");
        string body = (await _host.Rpc.SendAsync(Chain, $"[{string.Join(',', calls)}]")).Body;
        Assert.Equal(["0x3", "0x4"], JsonNode.Parse(body)!.AsArray().Select(static r => (string)r!["result"]!["blockNumber"]!));
        Assert.InRange(checks, 0, transactions.Length);

        IBlockReaderGrain Count(IBlockReaderGrain reader) => StubProxy.Over(reader, (method, _) =>
        {
            if (method.Name == nameof(IBlockReaderGrain.GetRank)) Interlocked.Increment(ref checks);
            return null;
        });
    }

    [Fact]
    public async Task Eth_getLogs_field_names_ignore_case_and_blockHash_together_with_toBlock_is_rejected()
    {
        await _host.StartAsync(Last);
        Hash32 hash = s_chain.Blocks[2].Facts.Hash;
        foreach (string query in (string[])[$$"""{"blockhash":"{{hash}}"}""", """{"fromblock":"0x3","TOBLOCK":"0x3"}"""])
        {
            JsonArray logs = (await _host.Rpc.ResultAsync(Chain, "eth_getLogs", $"[{query}]"))!.AsArray();
            Assert.Equal(["0x3"], logs.Select(static l => (string)l!["blockNumber"]!).Distinct());
        }

        Assert.Empty((await _host.Rpc.ResultAsync(Chain, "eth_getLogs", $$"""[{"Address":"0x{{7:x40}}"}]"""))!.AsArray());
        string both = $$"""[{"blockHash":"{{hash}}","toBlock":"0x3"}]""";
        Assert.Equal(-32602, (await _host.Rpc.ErrorAsync(Chain, "eth_getLogs", both)).Code);
    }

    [Fact]
    public async Task Block_in_a_gap_below_the_head_is_a_retryable_error()
    {
        await _host.StartAsync(5);
        await s_chain.StoreAsync(_host.Rpc.Directory.Blocks, Token, 17..);
        Assert.Equal("0x14", (string?)await _host.Rpc.ResultAsync(Chain, "eth_blockNumber"));
        foreach ((string method, string parameters) in Reads(6))
            Assert.Equal((method, -32603), (method, (await _host.Rpc.ErrorAsync(Chain, method, parameters)).Code));
    }

    [Fact]
    public async Task Too_many_logs_error_contains_query_exceeds_max_results_for_the_MUD_framework()
    {
        await _host.StartAsync(Last, new RpcLimits { LogsMax = 1 });
        (_, string message) = await _host.Rpc.ErrorAsync(Chain, "eth_getLogs", """[{"fromBlock":"0x1"}]""");
        Assert.Contains("query exceeds max results", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Block_below_the_retained_history_is_error_4444_and_names_the_setting_that_backfills_it()
    {
        await _host.StartAsync(Last);
        await _host.PruneAsync(10);
        foreach ((string method, string parameters) in Reads(6))
        {
            (int code, string message) = await _host.Rpc.ErrorAsync(Chain, method, parameters);
            Assert.Equal((method, 4444), (method, code));
            Assert.Contains("raise chains[].follow.depth", message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Error_for_a_block_that_only_a_stream_fetched_names_the_stream_and_its_hash_stays_null()
    {
        await _host.StartAsync(Last, ShortScan);
        await _host.PruneAsync(10);
        await s_chain.StoreAsync(_host.Rpc.Directory.Blocks, Token, 4..7, TrustRank.Caller);
        string[] includes = ["transactions", "transactions", "transactions", "receipts", "logs", "", "receipts"];
        (string Method, string Parameters)[] calls = [.. Reads(6), ("eth_getTransactionReceipt", Report(inBlock: 6))];

        foreach (((string method, string parameters), string include) in calls.Zip(includes))
        {
            string message = (string)(await _host.Rpc.CallAsync(Chain, method, parameters))["error"]!["message"]!;
            if (include.Length == 0) Assert.DoesNotContain("stream", message, StringComparison.Ordinal);
            else Assert.Contains($"/stream?from=6&to=6&format=header&include={include}", message, StringComparison.Ordinal);
        }

        Assert.Null(await _host.Rpc.ResultAsync(Chain, "eth_getBlockByHash", $"[\"{s_chain.Blocks[5].Facts.Hash}\",false]"));
    }

    [Fact]
    public async Task Earliest_is_the_lowest_stored_block()
    {
        await _host.StartAsync(Last);
        await _host.PruneAsync(10);
        Assert.Equal(
            "0xa", (string?)(await _host.Rpc.ResultAsync(Chain, "eth_getBlockByNumber", """["earliest",false]"""))?["number"]);
    }

    [Fact]
    public async Task Logs_from_earliest_during_the_first_backfill_are_a_retryable_error()
    {
        await _host.StartAsync(Last);
        await _host.Rpc.Directory.Blocks.PruneBelowAsync(10, Token);   // the followed range still starts at block 1
        Assert.Equal(-32603, (await _host.Rpc.ErrorAsync(Chain, "eth_getLogs", """[{"fromBlock":"earliest"}]""")).Code);
    }

    [Fact]
    public async Task Fee_history_longer_than_the_store_returns_the_stored_blocks()
    {
        await _host.StartAsync(Last);
        await _host.PruneAsync(10);
        JsonNode history = (await _host.Rpc.ResultAsync(Chain, "eth_feeHistory", """["0x10","latest"]"""))!;
        Assert.Equal(("0xa", 11), ((string?)history["oldestBlock"], history["gasUsedRatio"]!.AsArray().Count));
    }

    [Theory]
    [InlineData("finalized", 3)]
    [InlineData("safe", 6)]
    public async Task Pruned_safe_or_finalized_block_is_fetched_on_demand_when_requested_by_tag(string tag, int number)
    {
        await _host.StartAsync(Last);
        await _host.PruneAsync(10);
        _host.Heads.Update(static r => r with
        {
            Finalized = HeadAt(3),
            Safe = HeadAt(6),
            Source = new SourceReport(SourceKind.Execution, "node.example:8545", null, null),
        });

        // On a busy machine the fetch can outlast the wait of one call.
        JsonObject response = await TestTime.UntilAsync(
            () => _host.Rpc.CallAsync(Chain, "eth_getBlockByNumber", $"[\"{tag}\",false]"),
            static r => (int?)r["error"]?["code"] != -32603);
        Assert.Equal(s_chain.Blocks[number - 1].Facts.Hash.ToString(), (string?)response["result"]?["hash"]);
    }

    [Fact]
    public async Task Eth_getLogs_up_to_finalized_fails_when_the_finalized_head_differs_from_the_stored_block()
    {
        await _host.StartAsync(Last);
        Head other = new(new L2BlockRef(Samples.Facts(3).Id, default, 0, null, 0), HeadSource.TrustedSource, default);
        _host.Heads.Update(r => r with
        {
            Finalized = other,
            Safe = other,
            Source = new SourceReport(SourceKind.Execution, "node.example:8545", null, null),
        });
        string query = """[{"fromBlock":"0x1","toBlock":"finalized"}]""";
        Assert.Equal(-32603, (await _host.Rpc.ErrorAsync(Chain, "eth_getLogs", query)).Code);
    }

    private static Head HeadAt(int number)
    {
        BlockInfo facts = s_chain.Blocks[number - 1].Facts;
        return new Head(new L2BlockRef(facts.Id, facts.ParentHash, facts.Timestamp, null, 0), HeadSource.TrustedSource, default);
    }

    private static (string Method, string Parameters)[] Reads(ulong number) =>
    [
        ("eth_getBlockByNumber", $"[\"0x{number:x}\",false]"),
        ("eth_getBlockTransactionCountByNumber", $"[\"0x{number:x}\"]"),
        ("eth_getTransactionByBlockNumberAndIndex", $"[\"0x{number:x}\",\"0x0\"]"),
        ("eth_getBlockReceipts", $"[\"0x{number:x}\"]"),
        ("eth_getLogs", $$"""[{"fromBlock":"0x{{number:x}}"}]"""),
        ("eth_feeHistory", $"[\"0x1\",\"0x{number:x}\"]"),
    ];

    /// <summary>Makes the endpoint report a transaction of a block, and returns the parameters that query it.</summary>
    private string Report(ulong inBlock)
    {
        JsonNode transaction = JsonNode.Parse(s_chain.BlockJsonAt(inBlock, isFull: true))!["transactions"]![1]!;
        _host.Client.Transaction = _ => Encoding.UTF8.GetBytes(transaction.ToJsonString());
        return $"[\"{transaction["hash"]}\"]";
    }
}
