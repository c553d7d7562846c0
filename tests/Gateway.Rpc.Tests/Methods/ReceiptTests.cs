using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Receipts;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;
using Client = OpSync.TestKit.RpcEndpoint;

namespace OpSync.Gateway.Rpc.Tests.Methods;

/// <summary>Receipts and logs that are fetched from an endpoint and verified against the headers.</summary>
public sealed class ReceiptTests
{
    private const ulong Chain = Samples.ChainId;
    private const ulong Last = 30;

    private static readonly LoggedChain s_chain = LoggedChain.Make(Last, static number => number % 5 == 0);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Receipts_equal_those_of_the_execution_client_and_are_fetched_from_it_once_per_block()
    {
        int calls = 0;
        await using Client client = new(Chain, static _ => null)
        {
            Receipts = hash =>
            {
                Interlocked.Increment(ref calls);
                return s_chain.FindReceipts(hash);
            },
        };
        await using RpcHost host = await StartAsync(client);
        (BlockInfo facts, _, _) = s_chain.Blocks[6];
        JsonNode expected = JsonNode.Parse(s_chain.FindReceipts(facts.Hash.ToString())!)!;
        foreach (string name in (string[])["\"0x7\"", $"\"{facts.Hash}\"", $"{{\"blockHash\":\"{facts.Hash}\"}}",
            "{\"blockNumber\":\"0x7\"}"])
            Assert.True(JsonNode.DeepEquals(expected, await host.ResultAsync(Chain, "eth_getBlockReceipts", $"[{name}]")));
        foreach (JsonNode? receipt in expected.AsArray())
            Assert.True(JsonNode.DeepEquals(
                receipt, await host.ResultAsync(Chain, "eth_getTransactionReceipt", $"[\"{receipt!["transactionHash"]}\"]")));

        Assert.Equal(1, calls);
        Assert.Null(await host.ResultAsync(Chain, "eth_getBlockReceipts", "[\"0x77\"]"));
        Assert.Null(await host.ResultAsync(Chain, "eth_getTransactionReceipt", $"[\"{LoggedChain.Topic}\"]"));
    }

    [Fact]
    public async Task Deposits_have_their_receipts_nonce_in_every_method()
    {
        int calls = 0;
        await using Client client = new(Chain, static _ => null)
        {
            Receipts = hash =>
            {
                Interlocked.Increment(ref calls);
                return s_chain.FindReceipts(hash);
            },
        };
        await using RpcHost host = await StartAsync(client);
        string hash = s_chain.Blocks[8].Facts.Hash.ToString();
        JsonNode second = (await host.ResultAsync(Chain, "eth_getTransactionByBlockNumberAndIndex", "[\"0x9\",\"0x1\"]"))!;
        Assert.Equal(("0x2", 0), ((string)second["type"]!, calls));   // only deposits need a receipt request

        JsonNode block = (await host.ResultAsync(Chain, "eth_getBlockByNumber", "[\"0x9\",true]"))!;
        JsonNode first = block["transactions"]![0]!;
        Assert.Equal(("0x7e", "0x9"), ((string)first["type"]!, (string)first["nonce"]!));
        Assert.True(JsonNode.DeepEquals(second, block["transactions"]![1]));
        Assert.True(JsonNode.DeepEquals(block, await host.ResultAsync(Chain, "eth_getBlockByHash", $"[\"{hash}\",true]")));
        foreach ((string method, string parameters) in ((string, string)[])
            [
                ("eth_getTransactionByHash", $"[\"{first["hash"]}\"]"),
                ("eth_getTransactionByBlockNumberAndIndex", "[\"0x9\",\"0x0\"]"),
                ("eth_getTransactionByBlockHashAndIndex", $"[\"{hash}\",\"0x0\"]"),
            ])
        {
            Assert.True(JsonNode.DeepEquals(first, await host.ResultAsync(Chain, method, parameters)), method);
        }

        Assert.Equal(1, calls);
    }

    [Fact]
    public async Task Deposit_has_no_nonce_while_the_execution_client_delays_its_receipts_and_has_it_afterward()
    {
        int calls = 0;
        using ManualResetEventSlim hasTime = new();
        await using Client client = new(Chain, static _ => null)
        {
            Receipts = hash =>
            {
                Interlocked.Increment(ref calls);
                hasTime.Wait(Token);
                return s_chain.FindReceipts(hash);
            },
        };
        await using RpcHost host = await StartAsync(client, configure: UseRealNonceTimeout);
        foreach (string number in (string[])["0x7", "0x8", "0x7"])
        {
            JsonNode block = (await host.ResultAsync(Chain, "eth_getBlockByNumber", $"[\"{number}\",true]"))!;
            Assert.False(block["transactions"]![0]!.AsObject().ContainsKey("nonce"));
        }

        await TestTime.UntilAsync(() => Task.FromResult(Volatile.Read(ref calls)), static count => count > 0);
        Assert.InRange(calls, 1, 3);
        hasTime.Set();
        await TestTime.UntilAsync(
            () => host.ResultAsync(Chain, "eth_getTransactionByBlockNumberAndIndex", "[\"0x7\",\"0x0\"]"),
            static deposit => (string?)deposit!["nonce"] == "0x7");
    }

    [Fact]
    public async Task Calls_during_the_cooldown_for_slow_receipts_do_not_extend_it()
    {
        using ManualResetEventSlim hasTime = new();
        await using Client client = new(Chain, static _ => null)
        {
            Receipts = hash =>
            {
                hasTime.Wait(Token);
                return s_chain.FindReceipts(hash);
            },
        };
        FakeTime time = new();
        await using RpcHost host = await StartAsync(client, configure: services =>
            services.AddSingleton(s => ActivatorUtilities.CreateInstance<DepositReceipts>(s, (TimeProvider)time)));
        List<string?> nonces = [];
        foreach (double seconds in (double[])[4, 0.5, 0.5])
        {
            Task<JsonNode?> reading = host.ResultAsync(Chain, "eth_getTransactionByBlockNumberAndIndex", "[\"0x7\",\"0x0\"]");
            await time.WhenArmedAsync(1, Token);
            time.Advance(TimeSpan.FromSeconds(seconds));
            if (nonces.Count == 2) hasTime.Set();
            nonces.Add((string?)(await reading)!["nonce"]);
            time.Advance(TimeSpan.FromSeconds(20));
        }

        Assert.Equal([null, null, "0x7"], nonces);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(60)]
    public async Task Request_with_no_time_left_to_fetch_deposit_nonces_gets_a_retryable_error(int waited)
    {
        using ManualResetEventSlim hasTime = new();
        await using Client client = new(Chain, static _ => null)
        {
            Receipts = hash =>
            {
                hasTime.Wait(Token);
                return s_chain.FindReceipts(hash);
            },
        };
        await using RpcHost host = await StartAsync(client, configure: UseRealNonceTimeout);
        RpcCaller caller = new(default, null!, null!, 0, Token) { Waited = TimeSpan.FromSeconds(waited) };
        await using Utf8JsonWriter nowhere = new(Stream.Null);
        RpcCall call = new(RpcHost.Chain(s_chain.Spec), "eth_getBlockByNumber", default, nowhere, 1 << 20, caller);
        Exception? refused = await Record.ExceptionAsync(() => host.Services.GetRequiredService<DepositReceipts>().WriteAsync(
            call, new BlockSelector(7), null, static (result, _, _) => result.WriteNullValue()));
        hasTime.Set();
        Assert.Equal(-32603, Assert.IsType<RpcException>(refused).Error.Code);
    }

    [Fact]
    public async Task Logs_are_located_by_header_blooms_and_an_oversized_query_suggests_a_smaller_range()
    {
        HashSet<string> asked = [];
        int most = s_chain.Blocks.Take(20).Sum(static b => b.Receipts.Length - 1) / 2;
        await using Client client = new(Chain, static _ => null)
        {
            Receipts = hash =>
            {
                lock (asked) asked.Add(hash);
                return s_chain.FindReceipts(hash);
            },
        };
        await using RpcHost host = await StartAsync(client, new RpcLimits { LogBlocksMax = 20, LogsMax = most });
        string address = $"\"address\":\"{LoggedChain.Contract}\"";

        // By the second topic, which a single block has.
        JsonArray one = await LogsAsync(host, $"{address},\"topics\":[null,[\"0x{9:x64}\",\"0x{10:x64}\"]]", 1, 20);
        int perBlock = s_chain.Blocks[8].Receipts.Length - 1;
        Assert.Equal(perBlock, one.Count);
        Assert.All(one, static l => Assert.Equal("0x9", (string)l!["blockNumber"]!));
        Assert.Equal(Enumerable.Range(0, perBlock), one.Select(static l => Convert.ToInt32((string)l!["logIndex"]!, 16)));
        Assert.Equal([s_chain.Blocks[8].Facts.Hash.ToString()], asked);
        JsonNode receipt = (await host.ResultAsync(Chain, "eth_getTransactionReceipt", $"[\"{one[0]!["transactionHash"]}\"]"))!;
        Assert.True(JsonNode.DeepEquals(receipt["logs"]![0], one[0]));

        Assert.Empty(await LogsAsync(host, $"\"address\":\"0x{new string('b', 40)}\"", 1, 20));
        string query = $"[{{\"fromBlock\":\"0x1\",\"toBlock\":\"0x1e\",{address}}}]";
        Assert.Equal(
            (-32005, "query exceeds max block range 20. Try with this block range [0x1, 0x14]."),
            await host.ErrorAsync(Chain, "eth_getLogs", query));
        (int code, string text) =
            await host.ErrorAsync(Chain, "eth_getLogs", query.Replace("0x1e", "0x14", StringComparison.Ordinal));
        Assert.Equal(-32005, code);
        Assert.StartsWith(
            $"query returned more than {most} results. Try with this block range [0x1, 0x", text, StringComparison.Ordinal);
        ulong to = Convert.ToUInt64(text.Split("0x")[^1].Split(']')[0], 16);
        Assert.NotEmpty(await LogsAsync(host, address, 1, to));

        Assert.Equal(-32602, (await host.ErrorAsync(Chain, "eth_getLogs", "[{\"fromBlock\":\"0x9\",\"toBlock\":\"0x8\"}]")).Code);
        Assert.Equal(
            -32602, (await host.ErrorAsync(Chain, "eth_getLogs", "[{\"fromBlock\":\"0x9\",\"toBlock\":\"0x1f\"}]")).Code);
        string byHash = $"[{{\"blockHash\":\"{s_chain.Blocks[8].Facts.Hash}\"}}]";
        Assert.Equal(perBlock, (await host.ResultAsync(Chain, "eth_getLogs", byHash))!.AsArray().Count);
    }

    /// <summary>Providers limit the calls per second, and a search needs one call per block.</summary>
    [Theory]
    [InlineData(PlanRefusal.EachCall)]
    [InlineData(PlanRefusal.WholeRequest)]
    public async Task Log_search_that_exceeds_a_providers_rate_limit_still_completes(PlanRefusal refusal)
    {
        await using Client client =
            new(Chain, static _ => null) { Receipts = s_chain.FindReceipts, Plan = new ProviderPlan(12, refusal) };
        await using RpcHost host = await StartAsync(client);
        int count = s_chain.Blocks.Where(static b => b.Facts.Number % 5 != 0).Sum(static b => b.Receipts.Length - 1);
        Assert.Equal(count, (await LogsAsync(host, $"\"address\":\"{LoggedChain.Contract}\"", 1, Last)).Count);
        Assert.NotEqual(0, client.Refused);
    }

    [Fact]
    public async Task Eth_getLogs_cut_short_by_persistent_429s_from_the_provider_suggests_a_shorter_range()
    {
        // The batches are concurrent, so the quota ends at a block instead of a number of requests.
        string[] served = [.. s_chain.Blocks.Take(8).Select(static b => $"{b.Facts.Hash}")];
        using ManualResetEventSlim hasServedFirst = new();
        await using Client client = new(Chain, static _ => null)
        {
            Receipts = hash =>
            {
                if (hash == served[0]) hasServedFirst.Set();
                return served.Contains(hash)
                    ? s_chain.FindReceipts(hash)
                    : [.. """null,"error":{"code":429,"message":"slow down"}"""u8];
            },
            Refusal = _ => hasServedFirst.IsSet ? (429, "", 60) : null,
        };
        await using RpcHost host = await StartAsync(client);
        string filter = $"\"address\":\"{LoggedChain.Contract}\"";
        (int code, string text) =
            await host.ErrorAsync(Chain, "eth_getLogs", $"[{{\"fromBlock\":\"0x1\",\"toBlock\":\"0x1e\",{filter}}}]");
        Assert.Equal(-32005, code);
        Assert.Contains(". Try with this block range [0x1, 0x", text, StringComparison.Ordinal);
        Assert.NotEmpty(await LogsAsync(host, filter, 1, Convert.ToUInt64(text.Split("0x")[^1].Split(']')[0], 16)));
    }

    /// <summary>On Base, five blocks share the same second.</summary>
    [Fact]
    public async Task Logs_on_Base_include_the_block_timestamp_in_milliseconds()
    {
        LoggedChain chain = LoggedChain.Make(3, milliseconds: 400);
        await using Client client = new(Chain, static _ => null) { Receipts = chain.FindReceipts };
        await using RpcHost host = await StartAsync(client, chain: chain);
        JsonNode log = (await LogsAsync(host, $"\"address\":\"{LoggedChain.Contract}\"", 2, 2))[0]!;
        Assert.Equal($"0x{(chain.Blocks[1].Facts.Timestamp * 1_000) + 400:x}", (string?)log["blockTimestampMs"]);
    }

    [Fact]
    public async Task Receipts_that_do_not_match_the_block_are_an_error_without_a_cooldown_for_the_endpoint()
    {
        byte[] wrong = System.Text.Encoding.UTF8.GetBytes(
            System.Text.Encoding.UTF8.GetString(s_chain.FindReceipts(s_chain.Blocks[6].Facts.Hash.ToString())!)
                .Replace(LoggedChain.Contract, $"0x{new string('b', 40)}", StringComparison.Ordinal));
        await using Client client = new(Chain, static _ => null) { Receipts = _ => wrong };
        await using RpcHost host = await StartAsync(client);

        // A penalized endpoint would be in cooldown and not get the second request.
        for (int i = 0; i < 2; i++)
        {
            (_, string text) = await host.ErrorAsync(Chain, "eth_getBlockReceipts", "[\"0x7\"]");
            Assert.Contains("the receipts contradict the receipts root", text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Receipt_grain_ReadPart_omits_receipts_beyond_its_size_limit()
    {
        await using RpcHost host = await RpcHost.StartAsync(new GatewaySettings { Chains = [RpcHost.Chain(s_chain.Spec)] });
        await s_chain.StoreAsync(host.Directory.Blocks, Token);
        BlockId[] blocks = [.. s_chain.Blocks.Take(4).Select(static b => b.Facts.Id)];
        await host.Directory.Blocks.Receipts.AppendAsync(
            [.. blocks.Select(static b => new StoredReceipts(b, new byte[3 << 20], []))], Last, Token);
        ReceiptsBlockRef[] places = [.. blocks.Select(static b => new ReceiptsBlockRef(b, default))];
        IReceiptReaderGrain reader = host.Grains.GetReceipts(Chain);
        Assert.Equal([3 << 20, 3 << 20, null, null], (await reader.ReadPart(places)).Lists.Select(static l => l?.Length));
    }

    [Fact]
    public async Task Receipts_without_an_execution_client_return_an_explanatory_error()
    {
        await using RpcHost host = await RpcHost.StartAsync(new GatewaySettings { Chains = [RpcHost.Chain(s_chain.Spec)] });
        await s_chain.StoreAsync(host.Directory.Blocks, Token);
        Assert.Contains("no execution client", (await host.ErrorAsync(Chain, "eth_getBlockReceipts", "[\"0x7\"]")).Message,
            StringComparison.Ordinal);
        Assert.Empty((await host.ResultAsync(Chain, "eth_getLogs",
            $"[{{\"fromBlock\":\"0x5\",\"toBlock\":\"0x5\",\"address\":\"{LoggedChain.Contract}\"}}]"))!.AsArray());
    }

    [Fact]
    public async Task Transaction_outside_the_recent_blocks_is_found_if_a_client_knows_its_block()
    {
        (BlockInfo facts, byte[] wire, _) = s_chain.Blocks[2];
        PayloadResponseReader reader = new(s_chain.Spec);
        reader.Read(wire, facts.Number, out _);
        ExecutionPayloadView.Read(reader.Ssz, facts.Version, out ExecutionPayloadView payload);
        string hash = Keccak256.Hash(payload.Transactions[1]).ToString(), unknown = LoggedChain.Topic;
        int asked = 0;
        await using Client client = new(Chain, static _ => null)
        {
            Receipts = s_chain.FindReceipts,
            Transaction = which =>
            {
                Interlocked.Increment(ref asked);
                return which == hash || which == unknown
                    ? System.Text.Encoding.UTF8.GetBytes($"{{\"blockHash\":\"{facts.Hash}\"}}") : null;
            },
        };
        await using RpcHost host = await StartAsync(client, new RpcLimits { RecentBlocksMax = 5 });

        JsonNode transaction = (await host.ResultAsync(Chain, "eth_getTransactionByHash", $"[\"{hash}\"]"))!;
        Assert.Equal(("0x3", "0x1"), ((string)transaction["blockNumber"]!, (string)transaction["transactionIndex"]!));
        Assert.Equal(
            hash, (string)(await host.ResultAsync(Chain, "eth_getTransactionReceipt", $"[\"{hash}\"]"))!["transactionHash"]!);

        // An endpoint that reports the wrong block proves nothing.
        Assert.Equal(-32603, (await host.ErrorAsync(Chain, "eth_getTransactionByHash", $"[\"{unknown}\"]")).Code);

        // Polling for a pending transaction costs one call to the endpoint.
        asked = 0;
        for (int i = 0; i < 3; i++) Assert.Null(await host.ResultAsync(Chain, "eth_getTransactionByHash", $"[\"0x{7:x64}\"]"));
        Assert.Equal(1, asked);
    }

    /// <summary>
    /// No client knows the transaction and it is not in the latest block, so only the stored receipts can locate it.
    /// </summary>
    [Fact]
    public async Task Transaction_is_found_through_stored_receipts_until_its_block_is_reorged_out()
    {
        await using LogHost host = new(LoggedChain.Make(12), LoggedChain.Make(12, splitAt: 8), 8);
        await host.StartAsync(12, new RpcLimits { RecentBlocksMax = 1 });
        JsonNode receipt = (await host.Rpc.ResultAsync(Chain, "eth_getBlockReceipts", "[\"0x9\"]"))![1]!;
        Task<JsonNode?> FindAsync() =>
            host.Rpc.ResultAsync(Chain, "eth_getTransactionReceipt", $"[\"{receipt["transactionHash"]}\"]");
        await TestTime.UntilAsync(FindAsync, found => JsonNode.DeepEquals(receipt, found));
        await host.ReplaceAsync(12);
        await TestTime.UntilAsync(FindAsync, static found => found is null);
    }

    [Fact]
    public async Task Latest_block_advances_only_once_the_gap_below_it_is_filled()
    {
        await using RpcHost host = await RpcHost.StartAsync(new GatewaySettings { Chains = [RpcHost.Chain(s_chain.Spec)] });
        string? transaction = null;
        foreach ((Range stored, string latest) in ((Range, string)[])[(..5, "0x5"), (7..8, "0x5"), (5..7, "0x8")])
        {
            await s_chain.StoreAsync(host.Directory.Blocks, Token, stored);
            Assert.Equal(latest, (string)(await host.ResultAsync(Chain, "eth_blockNumber", "[]"))!);
            JsonNode block = (await host.ResultAsync(Chain, "eth_getBlockByNumber", "[\"latest\",false]"))!;
            Assert.Equal(latest, (string)block["number"]!);

            // Known transactions remain available, and a log search ends at the reported latest block.
            transaction ??= (string)block["transactions"]![0]!;
            Assert.NotNull(await host.ResultAsync(Chain, "eth_getTransactionByHash", $"[\"{transaction}\"]"));
            string query = $"[{{\"fromBlock\":\"0x5\",\"address\":\"0x{new string('b', 40)}\"}}]";
            Assert.Empty((await host.ResultAsync(Chain, "eth_getLogs", query))!.AsArray());
        }
    }

    private static async Task<JsonArray> LogsAsync(RpcHost host, string filter, ulong from, ulong to) =>
        (await host.ResultAsync(
            Chain, "eth_getLogs", $"[{{\"fromBlock\":\"0x{from:x}\",\"toBlock\":\"0x{to:x}\",{filter}}}]"))!.AsArray();

    /// <summary>Starts a host that has all blocks, and waits until the client is usable.</summary>
    private static void UseRealNonceTimeout(IServiceCollection services) =>
        services.AddSingleton(static s => ActivatorUtilities.CreateInstance<DepositReceipts>(s, TimeProvider.System));

    private static async Task<RpcHost> StartAsync(
        Client client, RpcLimits? limits = null, LoggedChain? chain = null, Action<IServiceCollection>? configure = null)
    {
        chain ??= s_chain;
        BlockEndpoint endpoint = new(client.Url, PeerPreference.Usual, []);
        RpcHost host = await RpcHost.StartAsync(
            new GatewaySettings { Chains = [RpcHost.Chain(chain.Spec)], RpcLimits = limits ?? new RpcLimits() },
            endpoint: endpoint, configure: configure);
        await chain.StoreAsync(host.Directory.Blocks, Token);
        await host.Grains.GetPeer(endpoint.Key.Value).Configure(new PeerSetup(Chain, [endpoint.Address], Configured: true));
        await TestTime.UntilAsync(
            async () => await host.Grains.GetChain(Chain).GetReport(), static r => r.UsablePeerIds.Length > 0,
            static _ => "The client cannot be asked.");
        return host;
    }
}
