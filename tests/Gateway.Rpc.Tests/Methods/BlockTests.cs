using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Methods;

/// <summary>Blocks are submitted with admin_postUnsafePayload and read through the eth namespace.</summary>
public sealed class BlockTests(PlainHost plain) : IClassFixture<PlainHost>
{
    private const ulong Chain = Samples.ChainId;

    [Fact]
    public async Task Real_blocks_are_returned_exactly_as_execution_clients_return_them()
    {
        RealBlock[] blocks = [.. ClientAnswer.Names.Select(RealBlock.Load)];
        await using RpcHost host = await RpcHost.StartAsync(new GatewaySettings
        {
            Chains =
            [
                .. blocks.DistinctBy(b => b.Chain.ChainId).Select(b => RpcHost.Chain(b.Chain) with { TrustPostedBlocks = true }),
            ],
        });
        foreach (RealBlock block in blocks)
        {
            ulong chain = block.Chain.ChainId;
            string envelope = block.Json.GetProperty("executionPayloadEnvelope").GetRawText();
            Assert.Null(await host.ResultAsync(chain, "admin_postUnsafePayload", $"[{envelope}]", RpcHost.AdminToken));

            JsonObject answer = ClientAnswer.Load(block.Name);
            JsonNode byNumber = (await host.ResultAsync(chain, "eth_getBlockByNumber", $"[\"0x{block.Number:x}\",true]"))!;
            ClientAnswer.AssertSame(answer, byNumber.AsObject());
            Assert.True(
                JsonNode.DeepEquals(byNumber, await host.ResultAsync(chain, "eth_getBlockByHash", $"[\"{block.Hash}\",true]")));
            JsonNode hashes = (await host.ResultAsync(chain, "eth_getBlockByNumber", $"[\"0x{block.Number:x}\",false]"))!;
            Assert.Equal(
                answer["transactions"]!.AsArray().Select(t => (string)t!["hash"]!),
                hashes["transactions"]!.AsArray().Select(t => (string)t!));
            Assert.Equal(
                $"0x{answer["transactions"]!.AsArray().Count:x}",
                (string?)await host.ResultAsync(chain, "eth_getBlockTransactionCountByNumber", $"[\"0x{block.Number:x}\"]"));
            Assert.Equal(
                $"0x{answer["transactions"]!.AsArray().Count:x}",
                (string?)await host.ResultAsync(chain, "eth_getBlockTransactionCountByHash", $"[\"{block.Hash}\"]"));
            await AssertTransactionsAsync(host, chain, byNumber);
        }
    }

    [Fact]
    public async Task Transaction_lookup_by_hash_covers_recent_blocks_and_returns_null_for_older_ones()
    {
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(limits: new RpcLimits { RecentBlocksMax = 3 }));
        string[] last = new string[7];
        for (ulong number = 1; number <= 6; number++)
        {
            await host.ResultAsync(Chain, "admin_postUnsafePayload", Samples.Post(number), RpcHost.AdminToken);
            JsonNode block = (await host.ResultAsync(Chain, "eth_getBlockByNumber", $"[\"0x{number:x}\",false]"))!;
            last[number] = (string)block["transactions"]!.AsArray()[^1]!;

            // Query immediately and again later, as a wallet does.
            for (ulong asked = 1; asked <= number; asked++)
            {
                JsonNode? found = await host.ResultAsync(Chain, "eth_getTransactionByHash", $"[\"{last[asked]}\"]");
                Assert.Equal(number - asked < 3 ? $"0x{asked:x}" : null, (string?)found?["blockNumber"]);
            }
        }

        Assert.Null(await host.ResultAsync(Chain, "eth_getTransactionByHash", $"[\"0x{new string('7', 64)}\"]"));
    }

    [Fact]
    public async Task Empty_chain_returns_null_for_blocks_including_latest_and_an_error_for_eth_blockNumber()
    {
        foreach (string height in (string[])["0x5", "latest", "earliest"])
            Assert.Null(await plain.Host.ResultAsync(Chain, "eth_getBlockByNumber", $"[\"{height}\",true]"));
        Assert.Null(await plain.Host.ResultAsync(Chain, "eth_getBlockByHash", $"[\"{Samples.Facts(3).Hash}\",false]"));
        Assert.Null(await plain.Host.ResultAsync(Chain, "eth_getBlockTransactionCountByNumber", "[\"0x5\"]"));
        Assert.Contains(
            "header not found", (await plain.Host.ErrorAsync(Chain, "eth_blockNumber")).Message, StringComparison.Ordinal);
        Assert.False((bool)(await plain.Host.ResultAsync(Chain, "eth_syncing"))!);
        Assert.Equal($"0x{Chain:x}", (string?)await plain.Host.ResultAsync(Chain, "eth_chainId"));
        Assert.StartsWith(
            "opsync/v", (string?)await plain.Host.ResultAsync(Chain, "web3_clientVersion"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("net_listening", "[]", "true")]
    [InlineData("eth_accounts", "[]", "[]")]
    [InlineData(
        "web3_sha3", "[\"0x68656c6c6f20776f726c64\"]", "\"0x47173285a8d7341e5e972fc677286384f802f8ef42a5ec5f03bbfa254cb01fad\"")]
    [InlineData("rpc_modules", "[]", """{"eth":"1.0","net":"1.0","opp2p":"1.0","optimism":"1.0","rpc":"1.0","web3":"1.0"}""")]
    [InlineData("eth_getUncleCountByBlockNumber", "[\"0x5\"]", "null")]
    public async Task Methods_that_clients_call_on_connect_are_supported(string method, string parameters, string result)
    {
        JsonNode? answer = await plain.Host.ResultAsync(Chain, method, parameters);
        Assert.Equal(result, answer?.ToJsonString() ?? "null");
    }

    [Fact]
    public async Task Latest_is_the_highest_stored_block()
    {
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings());
        foreach (ulong number in (ulong[])[3, 9, 4])
            await host.ResultAsync(Chain, "admin_postUnsafePayload", Samples.Post(number), RpcHost.AdminToken);
        Assert.Equal("0x9", (string?)await host.ResultAsync(Chain, "eth_blockNumber"));
        Assert.Equal(
            Samples.Facts(9).Hash.ToString(),
            (string?)(await host.ResultAsync(Chain, "eth_getBlockByNumber", "[\"latest\",false]"))!["hash"]);
        Assert.Equal(-32603, (await host.ErrorAsync(Chain, "eth_getBlockByNumber", "[\"0x8\",false]")).Code);
        Assert.Null(await host.ResultAsync(Chain, "eth_getBlockByNumber", "[\"0xa\",false]"));
    }

    [Theory]
    [InlineData("eth_getBlockByNumber", "[]")]
    [InlineData("eth_getBlockByNumber", "[\"5\",true]")]
    [InlineData("eth_getBlockByNumber", "[\"0x\",true]")]
    [InlineData("eth_getBlockByNumber", "[\"0x11111111111111111\",true]")]
    [InlineData("eth_getBlockByNumber", "[5,true]")]
    [InlineData("eth_getBlockByNumber", "[\"pending\",true]")]
    [InlineData("eth_getBlockByNumber", "[\"0x5\",\"true\"]")]
    [InlineData("eth_getBlockByHash", "[\"0x5\",true]")]
    [InlineData("eth_getBlockByHash", "[]")]
    [InlineData("eth_getBlockTransactionCountByHash", "[\"0x5\"]")]
    [InlineData("eth_getTransactionByHash", "[\"0x5\"]")]
    [InlineData("eth_getTransactionByBlockNumberAndIndex", "[\"0x5\"]")]
    [InlineData("eth_getTransactionByBlockNumberAndIndex", "[\"0x5\",1]")]
    [InlineData("eth_getTransactionByBlockHashAndIndex", "[\"0x5\",\"0x0\"]")]
    [InlineData("eth_getUncleCountByBlockHash", "[\"0x5\"]")]
    [InlineData("web3_sha3", "[\"hello\"]")]
    [InlineData("eth_getFilterChanges", "[]")]
    public async Task Malformed_parameters_are_rejected(string method, string parameters)
    {
        Assert.Equal(-32602, (await plain.Host.ErrorAsync(Chain, method, parameters)).Code);
    }

    [Fact]
    public async Task Posting_a_payload_requires_the_admin_scope()
    {
        RpcHost host = plain.Host;
        Assert.Equal(-32001, (await host.ErrorAsync(Chain, "admin_postUnsafePayload", Samples.Post(3))).Code);
        Assert.Equal(-32001, (await host.ErrorAsync(Chain, "admin_postUnsafePayload", Samples.Post(3), "Bearer other")).Code);
        Assert.Null(await host.ResultAsync(Chain, "eth_getBlockByNumber", "[\"latest\",false]"));
    }

    [Fact]
    public async Task Posting_a_malformed_bad_hash_or_conflicting_payload_fails_but_a_duplicate_succeeds()
    {
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings());
        string changed = Samples.Post(3).Replace("\"gasUsed\":\"0x", "\"gasUsed\":\"0x1", StringComparison.Ordinal);
        Assert.Equal(
            (-32000, "payload has bad block hash"),
            await host.ErrorAsync(Chain, "admin_postUnsafePayload", changed, RpcHost.AdminToken));
        Assert.Equal(-32602, (await host.ErrorAsync(Chain, "admin_postUnsafePayload", "[]", RpcHost.AdminToken)).Code);
        Assert.Equal(
            -32602,
            (await host.ErrorAsync(Chain, "admin_postUnsafePayload", "[{\"executionPayload\":{}}]", RpcHost.AdminToken)).Code);

        await host.ResultAsync(Chain, "admin_postUnsafePayload", Samples.Post(3), RpcHost.AdminToken);
        Assert.Null(await host.ResultAsync(Chain, "admin_postUnsafePayload", Samples.Post(3), RpcHost.AdminToken));
        (int code, string message) = await host.ErrorAsync(
            Chain, "admin_postUnsafePayload", Samples.Post(3, wrong: true), RpcHost.AdminToken);
        Assert.Equal(-32000, code);
        Assert.Contains(Samples.Facts(3).Hash.ToString(), message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Untrusted_block_is_accepted_but_not_served()
    {
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(trustPosts: false));
        Assert.Null(await host.ResultAsync(Chain, "admin_postUnsafePayload", Samples.Post(3), RpcHost.AdminToken));
        Assert.Null(await host.ResultAsync(Chain, "eth_getBlockByNumber", "[\"0x3\",true]"));
        Assert.Null(await host.ResultAsync(Chain, "eth_getBlockByHash", $"[\"{Samples.Facts(3).Hash}\",true]"));
    }

    [Fact]
    public async Task Untrusted_posted_blocks_are_served_if_they_are_an_anchor_or_its_ancestors()
    {
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(trustPosts: false));
        await host.Grains.GetChain(Chain).PostAnchor(new Anchor(Samples.Facts(4).Id, TrustRank.Finalized));
        foreach (ulong number in (ulong[])[4, 3, 2])
            await host.ResultAsync(Chain, "admin_postUnsafePayload", Samples.Post(number), RpcHost.AdminToken);
        foreach (ulong number in (ulong[])[2, 3, 4])
            Assert.Equal(
                Samples.Facts(number).Hash.ToString(),
                (string?)(await host.ResultAsync(Chain, "eth_getBlockByNumber", $"[\"0x{number:x}\",false]"))!["hash"]);
    }

    [Fact]
    public async Task Posted_genesis_block_is_accepted_only_if_it_has_the_configured_genesis_hash()
    {
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings());
        ExecutionPayload payload =
            new() { BlockNumber = Samples.Spec.Genesis.Number, Timestamp = Samples.Spec.GenesisTime, GasLimit = 1 };
        PayloadVersion version = Samples.Spec.VersionAt(payload.Timestamp);
        payload.BlockHash = payload.ComputeBlockHash(version);
        byte[] ssz = payload.ToSsz(version);
        ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView view);
        (_, string message) = await host.ErrorAsync(Chain, "admin_postUnsafePayload", Samples.Post(view), RpcHost.AdminToken);
        Assert.Contains("genesis", message, StringComparison.Ordinal);

        Assert.Null(await host.ResultAsync(Chain, "admin_postUnsafePayload", Samples.Post(0), RpcHost.AdminToken));
        Assert.NotNull(await host.ResultAsync(Chain, "eth_getBlockByNumber", "[\"earliest\",true]"));
    }

    [Fact]
    public async Task Eth_syncing_reports_the_first_and_last_block_of_an_open_sync_range()
    {
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings());
        RangePostResult posted = await host.Grains.GetChain(Chain)
            .PostRange(new RangePost(2, 10, Samples.Facts(10).Id, TrustRank.Configured, null, 0));
        Assert.Null(posted.Refusal);
        JsonNode syncing = (await host.ResultAsync(Chain, "eth_syncing"))!;
        Assert.Equal("0x2", (string?)syncing["startingBlock"]);
        Assert.Equal("0xa", (string?)syncing["highestBlock"]);
    }

    /// <summary>Asserts that every method returns the same transaction, and null past the last index.</summary>
    private static async Task AssertTransactionsAsync(RpcHost host, ulong chain, JsonNode block)
    {
        JsonArray all = block["transactions"]!.AsArray();
        for (int i = 0; i <= all.Count; i++)
        {
            JsonNode? expected = i < all.Count ? all[i] : null;
            foreach ((string method, string key) in ((string, string)[])[
                ("eth_getTransactionByBlockNumberAndIndex", "number"), ("eth_getTransactionByBlockHashAndIndex", "hash")
            ])
                Assert.True(
                    JsonNode.DeepEquals(expected, await host.ResultAsync(chain, method, $"[\"{block[key]}\",\"0x{i:x}\"]")));
        }

        JsonNode? byHash = await host.ResultAsync(chain, "eth_getTransactionByHash", $"[\"{all[^1]!["hash"]}\"]");
        if (byHash is not null) Assert.True(JsonNode.DeepEquals(all[^1], byHash));
    }
}
