using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.Model;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>Blocks from RPC endpoints, without any peer.</summary>
[InProcess]
public sealed class EndpointTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Range_is_synced_from_an_RPC_endpoint_alone_in_batches_over_HTTP_or_WebSocket(bool overSocket)
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find);
        Opsync.Result result = (await SyncAsync(overSocket ? endpoint.SocketUrl : endpoint.Url)).ExpectExit(0);
        Assert.Equal(("complete", DevnetBlocks.Last), ((string?)result.Json["result"], (int)result.Json["stored"]!));
        Assert.True(endpoint.Requests < DevnetBlocks.Last / 4, $"{endpoint.Requests} requests for {DevnetBlocks.Last} blocks");
        Assert.InRange(endpoint.Calls, DevnetBlocks.Last, DevnetBlocks.Last * 1.05);
    }

    [Long]
    [Theory]
    [InlineData(PlanRefusal.EachCall)]
    [InlineData(PlanRefusal.WholeRequest)]
    public async Task Rate_limited_provider_gets_at_most_two_calls_per_block_and_its_limit_is_reported(PlanRefusal refusal)
    {
        await using RpcEndpoint provider = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { Plan = new ProviderPlan(100, refusal) };
        Opsync.Result result = (await SyncAsync(provider.Url)).ExpectExit(0);
        Assert.Equal(("complete", DevnetBlocks.Last), ((string?)result.Json["result"], (int)result.Json["stored"]!));
        Assert.InRange(provider.Calls, DevnetBlocks.Last, 2 * DevnetBlocks.Last);   // rejected calls are repeated
        Assert.Matches("^limited to [0-9]+ calls a second$", (string?)result.Json["peers"]![0]!["problem"]);
    }

    [Long]
    [Fact]
    public async Task Sync_completes_after_a_429_with_Retry_After_with_at_most_200_calls_rate_limited()
    {
        await using RpcEndpoint provider = new(DevnetBlocks.ChainId, DevnetBlocks.Find)
        {
            Refusal = static n => n == 4 ? (429, "{}", 3) : null,   // after the identification requests
        };
        Opsync.Result result = (await SyncAsync(provider.Url)).ExpectExit(0);
        Assert.Equal("complete", (string?)result.Json["result"]);
        Assert.InRange((int)result.Json["peers"]![0]!["rateLimited"]!, 0, 200);
    }

    [Fact]
    public async Task Range_completes_with_a_faulty_and_a_throttling_endpoint_and_only_the_first_is_penalized()
    {
        await using RpcEndpoint honest = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { BatchMax = 10 };
        await using RpcEndpoint malicious = new(
            DevnetBlocks.ChainId, static b => DevnetBlocks.Find(b) is { } block
                ? Encoding.UTF8.GetBytes(
                    Encoding.UTF8.GetString(block).Replace("\"gasUsed\":\"0x", "\"gasUsed\":\"0x1", StringComparison.Ordinal))
                : null);
        await using RpcEndpoint limiter = new(DevnetBlocks.ChainId, DevnetBlocks.Find)
        {
            Refusal = static n => n > 2 && n % 3 != 0 ? (429, "{}", n % 2) : null,
        };
        Opsync.Result result = (await SyncAsync(honest.Url, malicious.Url, limiter.Url)).ExpectExit(0);
        Assert.Equal(("complete", DevnetBlocks.Last), ((string?)result.Json["result"], (int)result.Json["stored"]!));
        JsonNode Of(RpcEndpoint endpoint) => Assert.Single(
            result.Json["peers"]!.AsArray(), p =>
                ((string)p!["peerId"]!).EndsWith($":{endpoint.Url.Port}", StringComparison.Ordinal))!;
        Assert.True((int)Of(malicious)["malformed"]! > 0 && (double)Of(malicious)["score"]! < 0, result.Output);
        foreach (RpcEndpoint endpoint in (RpcEndpoint[])[honest, limiter])
            Assert.True((int)Of(endpoint)["malformed"]! == 0 && (double)Of(endpoint)["score"]! >= 0, result.Output);
        Assert.True((int)Of(limiter)["rateLimited"]! > 0, result.Output);
    }

    /// <summary>Ethereum's Amsterdam upgrade adds two fields, which the hash covers.</summary>
    [Fact]
    public async Task Endpoint_with_an_unknown_hardfork_is_not_penalized_and_an_upgrade_is_advised()
    {
        await using RpcEndpoint endpoint = new(
            DevnetBlocks.ChainId, static b => DevnetBlocks.Find(b) is { } block
                ? Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(block).Replace(
                    "\"gasUsed\":\"0x", "\"slotNumber\":\"0x5\",\"gasUsed\":\"0x", StringComparison.Ordinal))
                : null);
        JsonObject json = await Opsync.RunUntilAsync(
            static j => ((string)j["reason"]!).Contains("Is there a newer version of OpSync?", StringComparison.Ordinal),
            SyncArguments(endpoint.Url));
        JsonNode reported = Assert.Single(json["peers"]!.AsArray())!;
        Assert.Equal((0, 0, 0.0), ((int)reported["malformed"]!, (int)reported["rejected"]!, (double)reported["score"]!));
    }

    [Long]
    [Fact]
    public async Task Eth_getCode_verifies_the_endpoints_proof_and_explains_a_missing_or_invalid_proof()
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find);
        await using Service service = await Service.StartAsync(
            "--rollup", DevnetBlocks.Rollup, "--endpoint", endpoint.Url.ToString(), "--data-dir", _directory.Path);
        string range = await service.PostRangeAsync(DevnetBlocks.Last, DevnetBlocks.Last, DevnetBlocks.Anchor.Split(':')[1]);
        await service.UntilAsync(range, static r => (string?)r["state"] == "complete");
        JsonNode proof = JsonNode.Parse(DevnetDump.Proofs)!.AsArray().First(static p =>
            (string?)p!["codeHash"] == "0xc5d2460186f7233c927e7db2dcc703c0e500b653ca82273b7bfad8045d85a470")!;

        async Task<JsonNode> AskAsync(string answer)
        {
            endpoint.Method = m => m == "eth_getProof" ? answer : m == "eth_getCode" ? "\"result\":\"0x\"" : null;
            string?[] parameters = [(string?)proof["address"], "latest"];
            using HttpResponseMessage response = await service.Http.PostAsJsonAsync(
                "/rpc", new { jsonrpc = "2.0", id = 1, method = "eth_getCode", @params = parameters }, Token);
            return (await response.Content.ReadFromJsonAsync<JsonNode>(Token))!;
        }

        JsonNode code = await AskAsync($"\"result\":{proof.ToJsonString()}");
        Assert.Equal("0x", (string?)code["result"]);   // an account without code

        // Responses of op-reth with default settings, and of an endpoint with a different state.
        string window = "\"error\":{\"code\":-32602,\"message\":\"distance to target block exceeds maximum proof window\"}";
        Assert.Contains(
            "--rpc.eth-proof-window=N", (string?)(await AskAsync(window))["error"]!["message"], StringComparison.Ordinal);
        string wrong = $"\"result\":{proof.ToJsonString().Replace("f90211", "f90212", StringComparison.Ordinal)}";
        Assert.Contains(
            $":{endpoint.Url.Port}: its proof does not lead to the state root",
            (string?)(await AskAsync(wrong))["error"]!["message"], StringComparison.Ordinal);
    }

    [Long]
    [Fact]
    public async Task Safe_and_finalized_block_of_a_new_chain_is_its_genesis_block()
    {
        await using RpcEndpoint endpoint = new(
            DevnetBlocks.ChainId, static b => DevnetBlocks.Find(b is "safe" or "finalized" ? "0x0" : b is "latest" ? "0x5" : b));
        await using Service service = await Service.StartAsync(
            "--rollup", DevnetBlocks.Rollup, "--endpoint", endpoint.Url.ToString(), "--source", endpoint.Url.ToString(),
            "--set", "chains[0].sourceKind=execution", "--set", "chains[0].follow.finality=source",
            "--data-dir", _directory.Path);

        async Task<JsonNode> AskAsync(string method, params object[] parameters)
        {
            using HttpResponseMessage response = await service.Http.PostAsJsonAsync(
                "/rpc", new { jsonrpc = "2.0", id = 1, method, @params = parameters }, Token);
            return (await response.Content.ReadFromJsonAsync<JsonNode>(Token))!;
        }

        foreach (string name in (string[])["safe", "finalized"])
        {
            JsonNode answer = await TestTime.UntilAsync(   // until the trusted source has been polled
                () => AskAsync("eth_getBlockByNumber", name, false), static answer => answer["result"] is not null);
            Assert.Equal(DevnetBlocks.Ids[0].Hash.ToString(), (string?)answer["result"]!["hash"]);
        }

        Assert.Equal("0x1", (string?)(await AskAsync("net_peerCount"))["result"]);
    }

    [Long]
    [Fact]
    public async Task Sync_to_a_block_hash_completes_standalone_and_sync_to_safe_completes_through_a_gateway()
    {
        await using RpcEndpoint endpoint = new(
            DevnetBlocks.ChainId, static b => DevnetBlocks.Find(b switch { "safe" => "0x190", "finalized" => "0x12c", _ => b }));
        string[] chain = ["--rollup", DevnetBlocks.Rollup, "--endpoint", endpoint.Url.ToString()];
        Opsync.Result alone = (await Opsync.RunAsync(
        [
            "sync", .. chain, "--to", DevnetBlocks.Anchor.Split(':')[1], "--json",
            "--data-dir", Path.Combine(_directory.Path, "alone"),
        ])).ExpectExit(0);
        Assert.Equal(("complete", DevnetBlocks.Last), ((string?)alone.Json["state"], (int)alone.Json["number"]!));

        await using Service service = await Service.StartAsync(
        [
            .. chain, "--source", endpoint.Url.ToString(), "--set", "chains[0].sourceKind=execution",
            "--set", "chains[0].follow.finality=source", "--data-dir", Path.Combine(_directory.Path, "service"),
        ]);
        Opsync.Result remote = await TestTime.UntilAsync(   // until the trusted source has been polled
            () => Opsync.RunAsync("sync", "--gateway", service.Address, "--to", "safe", "--first", "350", "--json"),
            static result => result.ExitCode == 0);
        Assert.Equal(("complete", 400), ((string?)remote.Json["state"], (int)remote.Json["number"]!));
    }

    [Fact]
    public async Task Range_with_Mantle_deposits_is_synced_from_raw_transactions()
    {
        CustomDepositBlock block = new("ethValue", "ethTxValue");
        await using RpcEndpoint endpoint = block.Serve("debug_getRawBlock");

        Opsync.Result result = await Opsync.RunAsync(
            "sync", "--rollup", DevnetBlocks.Rollup, "--data-dir", _directory["data"], "--endpoint", $"{endpoint.Url}",
            "--first", $"{block.Id.Number}", "--last", $"{block.Id.Number}", "--anchor", $"{block.Id}", "--json");

        Assert.Equal(1, (int)result.ExpectExit(0).Json["stored"]!);
    }

    [Fact]
    public async Task Reorged_range_is_synced_again_with_a_new_anchor()
    {
        const ulong Last = 20;
        SampleChain before = new(new SampleChainOptions()), after = new(new SampleChainOptions { SplitAt = 16, SplitSeed = 7 });
        await File.WriteAllBytesAsync(_directory["rollup.json"], RollupConfig.Write(before.Spec), Token);

        async Task<Opsync.Result> FillAsync(SampleChain chain)
        {
            SampleBlock[] blocks = [.. chain.Blocks(Last)];
            Dictionary<string, byte[]> answers = blocks.ToDictionary(static b => $"0x{b.Facts.Number:x}", ToJson);
            await using RpcEndpoint endpoint = new(chain.Spec.ChainId, answers.GetValueOrDefault);
            return await Opsync.RunAsync(
                "sync", "--rollup", _directory["rollup.json"], "--data-dir", _directory["data"],
                "--first", "1", "--last", $"{Last}", "--anchor", $"{blocks[^1].Facts.Id}",
                "--endpoint", endpoint.Url.ToString(), "--json");
        }

        Assert.Equal("complete", (string?)(await FillAsync(before)).ExpectExit(0).Json["result"]);
        Assert.Equal("complete", (string?)(await FillAsync(after)).ExpectExit(0).Json["result"]);
        await using DataDirectory store = DataDirectory.OpenReader(_directory["data"]);
        IReadOnlyList<BlockRun> stored = await store.Blocks.GetRunsAsync(new BlockRange(1, Last), TrustRank.Configured, Token);
        Assert.Equal((new BlockRange(1, Last), after.Blocks(Last).Last().Facts.Hash), (stored[0].Range, stored[0].LastHash));
    }

    private static byte[] ToJson(SampleBlock block)
    {
        PayloadFault fault = ExecutionPayloadView.Read(block.Ssz, block.Facts.Version, out ExecutionPayloadView payload);
        Assert.Equal(PayloadFault.None, fault);
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) Assert.True(BlockJson.TryWriteFull(writer, payload));
        return json.WrittenSpan.ToArray();
    }

    [Fact]
    public async Task Waiting_for_a_head_that_no_source_reports_times_out()
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, static _ => null);
        Opsync.Result result = await Opsync.RunAsync(
            "sync", "--rollup", DevnetBlocks.Rollup, "--data-dir", _directory.Path, "--endpoint", endpoint.Url.ToString(),
            "--source", endpoint.Url.ToString(), "--source-kind", "execution", "--to", "safe", "--timeout", "1", "--json");
        Assert.Equal("incomplete", (string?)result.ExpectExit(3).Json["result"]);
    }

    private Task<Opsync.Result> SyncAsync(params Uri[] endpoints) => Opsync.RunAsync(SyncArguments(endpoints));

    private string[] SyncArguments(params Uri[] endpoints) =>
    [
        "sync", "--rollup", DevnetBlocks.Rollup, "--data-dir", Path.Combine(_directory.Path, "data"), "--json",
        "--first", "1", "--last", $"{DevnetBlocks.Last}", "--anchor", DevnetBlocks.Anchor,
        .. endpoints.SelectMany(static e => new[] { "--endpoint", e.ToString() }),
    ];
}
