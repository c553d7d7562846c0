using System.IO.Compression;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>Classification of an endpoint's responses, and how they affect its meter and batch size.</summary>
public sealed class RpcSyncClientTests : IReadBudget, IDisposable
{
    private readonly JsonRpcClient _rpc = new(PatientTime.Instance);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private static ChainSpec Chain { get; } = ReadChain();

    public void Dispose() => _rpc.Dispose();

    public ValueTask ExtendAsync(int moreBytes, CancellationToken cancellationToken) => ValueTask.CompletedTask;

    [Theory]
    [InlineData(429, "Your app has exceeded its compute units per second capacity", nameof(CallFault.Limited))]
    [InlineData(-32005, "daily request count exceeded, request rate limited", nameof(CallFault.Limited))]
    [InlineData(-32012, "credits limited to 6000/sec", nameof(CallFault.Limited))]
    [InlineData(-32007, "50/second request limit reached", nameof(CallFault.Limited))]
    [InlineData(-32600, "batch too large", nameof(CallFault.TooMany))]
    [InlineData(-32005, "batch item count exceeded", nameof(CallFault.TooMany))]
    [InlineData(-32003, "response too large", nameof(CallFault.TooMany))]
    [InlineData(-32008, "Response is too big", nameof(CallFault.TooMany))]
    [InlineData(-32000, "Header not found", nameof(CallFault.NotFound))]
    [InlineData(4444, "pruned history unavailable", nameof(CallFault.NotFound))]
    [InlineData(-32000, "pruned history unavailable", nameof(CallFault.NotFound))]
    [InlineData(-32001, "Unable to find the block", nameof(CallFault.NotFound))]
    [InlineData(-32019, "block is out of range", nameof(CallFault.NotFound))]
    [InlineData(-32601, "no such thing", "Unsupported")]
    [InlineData(-32001, "rpc method is not whitelisted", "Unsupported")]
    [InlineData(-32603, "method handler crashed", nameof(CallFault.Failed))]
    [InlineData(-32005, "query timeout exceeded", nameof(CallFault.Failed))]
    [InlineData(-32603, "internal error", nameof(CallFault.Failed))]
    public void Provider_errors_are_classified(int code, string message, string expected)
    {
        using JsonDocument error = JsonDocument.Parse(JsonSerializer.Serialize(new { code, message }));
        Assert.Equal(expected, CallFaults.Classify(error.RootElement).ToString());
    }

    [Theory]
    [InlineData(HttpStatusCode.TooManyRequests, "", false, nameof(CallFault.Limited))]
    [InlineData(HttpStatusCode.ServiceUnavailable, "", true, nameof(CallFault.Limited))]
    [InlineData(HttpStatusCode.ServiceUnavailable, "", false, nameof(CallFault.Failed))]
    [InlineData(HttpStatusCode.Unauthorized, "invalid project id", false, nameof(CallFault.Refused))]
    [InlineData(HttpStatusCode.Forbidden, "daily quota reached", false, nameof(CallFault.Limited))]
    [InlineData(HttpStatusCode.RequestEntityTooLarge, "", false, nameof(CallFault.TooMany))]
    [InlineData(HttpStatusCode.BadGateway, "<html>", false, nameof(CallFault.Failed))]
    public void HTTP_errors_are_classified(HttpStatusCode status, string words, bool hasRetryAfter, string expected) =>
        Assert.Equal(expected, CallFaults.Classify(status, words, hasRetryAfter).ToString());

    [Fact]
    public async Task Batches_shrink_until_the_endpoint_accepts_them_and_grow_again_later()
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { BatchMax = 5 };
        RpcSyncClient client = Ask(endpoint);
        for (int count = 32; count > 4; count = client.BatchMax)
        {
            using RpcBlocks refused = await client.GetAsync(1, count, isFull: true, this, Token);
            Assert.Equal(CallFault.TooMany, refused.Problem?.Fault);
        }

        using RpcBlocks taken = await client.GetAsync(1, client.BatchMax, isFull: true, this, Token);
        Assert.Null(taken.Problem);
        for (int i = 0; i < client.BatchMax; i++)
        {
            Assert.Null(taken.Read(i, out JsonElement block));
            Assert.Equal($"0x{i + 1:x}", block.GetProperty("number").GetString());
        }

        int before = client.BatchMax;
        for (int i = 0; i < 100; i++) (await client.GetAsync(1, 1, isFull: false, this, Token)).Dispose();
        Assert.Equal(before * 2, client.BatchMax);   // the rejection may have been transient
    }

    [Fact]
    public async Task Endpoint_is_not_called_again_before_its_Retry_After_delay()
    {
        await using RpcEndpoint endpoint = new(
            DevnetBlocks.ChainId, DevnetBlocks.Find)
        { Refusal = static _ => (429, "slow down", 60) };
        RpcSyncClient client = Ask(endpoint);
        for (int i = 0; i < 3; i++)
        {
            using RpcBlocks refused = await client.GetAsync(1, 1, isFull: true, this, Token);
            Assert.Equal(i == 0 ? CallFault.Limited : CallFault.Spared, refused.Problem?.Fault);
        }

        Assert.Equal(1, endpoint.Requests);
    }

    [Fact]
    public async Task Unrequested_compression_and_string_ids_are_accepted()
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { Packs = true, IdsAsText = true };
        using RpcBlocks blocks = await Ask(endpoint).GetAsync(7, 3, isFull: true, this, Token);
        Assert.Null(blocks.Problem);
        for (int i = 0; i < 3; i++)
        {
            Assert.Null(blocks.Read(i, out JsonElement block));
            Assert.Equal($"0x{i + 7:x}", block.GetProperty("number").GetString());
        }
    }

    [Theory]
    [InlineData("http://10.0.0.7:8545", true)]
    [InlineData("https://provider.example/KEY", true)]
    [InlineData("http://localhost:8545", false)]
    [InlineData("http://127.0.0.2:8545", false)]
    [InlineData("http://[::1]:8545", false)]
    public void Gzip_is_preferred_except_on_loopback(string url, bool expected) =>
        Assert.Equal(expected, new BlockEndpoint(new Uri(url), PeerPreference.Usual, []).PrefersGzip);

    [Theory]
    [InlineData(true, null, "gzip")]
    [InlineData(true, "identity", "identity")]
    [InlineData(false, null, null)]
    public async Task Gzip_is_requested_for_blocks_unless_another_encoding_is_configured(
        bool requestsGzip, string? configured, string? expected)
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { Packs = expected == "gzip" };
        using JsonRpcClient rpc = new(
            PatientTime.Instance, new ServerHeaders(configured is null ? [] : [(endpoint.Url, "accept-encoding", configured)]));
        RpcSyncClient client = Ask(endpoint, rpc, requestsGzip: requestsGzip);

        using RpcBlocks blocks = await client.GetAsync(7, 3, isFull: true, this, Token);

        Assert.Equal((null, expected), (blocks.Problem ?? blocks.Read(2, out _), endpoint.Headers["Accept-Encoding"]));
        await client.CallAsync("eth_chainId", Token);
        Assert.Equal(configured, endpoint.Headers["Accept-Encoding"]);
    }

    [Fact]
    public async Task Size_limit_applies_to_the_decompressed_response()
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { Packs = true };
        using MemoryStream packed = new();
        byte[] block = DevnetBlocks.Find("0x7")!;
        await using (GZipStream gzip = new(packed, CompressionLevel.Fastest, leaveOpen: true)) gzip.Write(block);
        Assert.InRange(packed.Length, 1, block.Length * 3 / 4);

        (UntrustedJsonDocument? response, CallProblem? problem) = await _rpc.SendAsync(
            new SourceEndpoint(endpoint.Url, SourceKind.Execution, []),
            RpcSyncClient.Call(0, "eth_getBlockByNumber", "\"0x7\",true"), block.Length, null, requestsGzip: true, null, Token);

        Assert.Equal((null, "the response is too large"), (response, problem?.Text));
    }

    [Fact]
    public async Task Throttled_calls_in_a_batch_do_not_affect_the_other_responses()
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find)
        {
            Plan = new ProviderPlan(5, PlanRefusal.EachCall),
        };
        RpcSyncClient client = Ask(endpoint);
        using RpcBlocks blocks = await client.GetAsync(1, 8, isFull: true, this, Token);
        Assert.Equal((null, 3), (blocks.Problem, blocks.Limited));
        Assert.Equal(
            [null, null, null, null, null, CallFault.Limited, CallFault.Limited, CallFault.Limited],
            Enumerable.Range(0, 8).Select(i => blocks.Read(i, out _)?.Fault));
        Assert.Equal(new SentBatch(8, TimeSpan.Zero, Refused: 3), Assert.Single(client.Meter.Take()));
    }

    [Fact]
    public async Task API_key_is_sent_only_to_its_server_and_redirects_are_not_followed()
    {
        await using RpcEndpoint target = new(DevnetBlocks.ChainId, DevnetBlocks.Find);
        await using RpcEndpoint old = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { MovedTo = new Uri(target.Url, "secret") };
        using JsonRpcClient rpc = new(PatientTime.Instance, new ServerHeaders([(old.Url, "X-Api-Key", "k1")]));
        (_, CallProblem? problem) = await Ask(old, rpc).CallAsync("eth_chainId", Token);
        Assert.Equal(
            (CallFault.Refused, $"the server redirects to {target.Url.ToString().TrimEnd('/')}: configure that URL instead"),
            (problem!.Fault, problem.Text));
        Assert.Equal(("k1", 0), (old.Headers["X-Api-Key"], target.Requests));

        (string? result, _) = await Ask(target, rpc).CallAsync("eth_chainId", Token);
        Assert.Equal(("0x385", null), (result, target.Headers["X-Api-Key"]));
    }

    [Fact]
    public async Task Replaced_API_key_is_used_for_the_next_call()
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find);
        ReloadableOptions<ServerHeaders> keys = new ServerHeaders([(endpoint.Url, "X-Api-Key", "k1")]);
        using JsonRpcClient rpc = new(PatientTime.Instance, keys);
        RpcSyncClient client = Ask(endpoint, rpc);
        await client.CallAsync("eth_chainId", Token);
        keys.Publish(new ServerHeaders([(endpoint.Url, "X-Api-Key", "k2")]));
        await client.CallAsync("eth_chainId", Token);
        Assert.Equal("k2", endpoint.Headers["X-Api-Key"]);
    }

    [Theory]
    [InlineData(true, 5)]
    [InlineData(false, 1)]
    public async Task Ancestors_request_returns_all_blocks_in_one_batch_if_the_height_is_known_else_only_one(
        bool isKnown, int expected)
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find);
        BlockId top = new(DevnetBlocks.Last, Hash32.Parse(DevnetBlocks.Anchor.Split(':')[1]));
        PeerResponse answer = await Ask(endpoint).QueryAsync(
            new GetAncestorsRequest(top.Hash, isKnown ? top.Number : null, 5), this, Token);
        CheckedBlock[] blocks = Assert.IsType<CheckedBlock[]>(answer.Value);
        Assert.Equal((FetchOutcome.Good, expected, top, 1), (answer.Outcome, blocks.Length, blocks[0].Id, endpoint.Requests));
    }

    [Theory]
    [InlineData("ethValue", null, "debug_getRawBlock")]
    [InlineData("ethValue", "ethTxValue", "eth_getRawTransactionByBlockHashAndIndex")]
    public async Task Block_with_custom_deposit_fields_is_fetched(string before, string? after, string rawMethod)
    {
        CustomDepositBlock block = new(before, after);
        await using RpcEndpoint endpoint = block.Serve(rawMethod);
        RpcSyncClient client = Ask(endpoint);

        PeerResponse response = await client.QueryAsync(new GetAncestorsRequest(block.Id.Hash, null, 1), this, Token);

        Assert.Equal(block.Id, Assert.Single(Assert.IsType<CheckedBlock[]>(response.Value)).Id);
        Assert.Equal(endpoint.Requests, client.Meter.Take().Sum(static batch => batch.Calls));
    }

    [Fact]
    public async Task Pruned_block_that_is_returned_without_transactions_is_not_found()
    {
        JsonNode pruned = JsonNode.Parse(DevnetBlocks.Find("0x7"))!;
        pruned["transactions"] = new JsonArray();
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(pruned);
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, which => which == "0x8" ? DevnetBlocks.Find(which) : json);
        RpcSyncClient client = Ask(endpoint);

        List<SpanPart> parts =
            await RpcSpanReader.ReadAsync(client, 7, 2, this, static _ => { }, NullLogger.Instance, Token).ToListAsync(Token);
        PeerResponse byHash = await client.QueryAsync(new GetAncestorsRequest(DevnetBlocks.Ids[7].Hash, null, 1), this, Token);

        Assert.Equal(SpanPart.Gap(FetchOutcome.NotFound), parts[0]);
        Assert.NotNull(parts[1].Wire);
        Assert.Equal(FetchOutcome.NotFound, byHash.Outcome);
    }

    [Fact]
    public async Task Unknown_deposit_field_without_raw_transactions_is_named()
    {
        CustomDepositBlock block = new("ethValue");
        await using RpcEndpoint endpoint = block.Serve("");

        PeerResponse response = await Ask(endpoint).QueryAsync(new GetAncestorsRequest(block.Id.Hash, null, 1), this, Token);

        Assert.Equal(FetchOutcome.NotFound, response.Outcome);   // unlike Failed, it costs no score
        Assert.Contains("(unknown fields: ethValue)", response.Problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, CallMeter.BatchFirst)]
    public async Task Closed_connection_shrinks_batches_only_if_single_calls_work(bool isDown, int expected)
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find);
        using JsonRpcClient rpc = new(PatientTime.Instance, null, new BatchDroppingProxy(isDown));
        RpcSyncClient client = Ask(endpoint, rpc);

        for (int i = 0; i < 5; i++) (await client.GetAsync(1, client.BatchMax, isFull: true, this, Token)).Dispose();

        Assert.Equal(expected, client.BatchMax);
    }

    private RpcSyncClient Ask(RpcEndpoint endpoint, JsonRpcClient? rpc = null, bool requestsGzip = false) =>
        new(
            rpc ?? _rpc, new BlockEndpoint(endpoint.Url, PeerPreference.Usual, []), new ReloadableOptions<ChainSpec>(Chain),
            new RpcEndpointLimits(), new FakeTime())
        { RequestsGzip = requestsGzip };

    private static ChainSpec ReadChain()
    {
        Assert.True(RollupConfig.TryRead(File.ReadAllBytes(DevnetBlocks.Rollup), out ChainSpec? chain, out string? error), error);
        return chain;
    }

    private sealed class BatchDroppingProxy(bool isDown) : DelegatingHandler(new OutboundHttpHandler(PatientTime.Instance))
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            string body = await request.Content!.ReadAsStringAsync(cancellationToken);
            if (isDown || body.StartsWith('[')) throw new HttpRequestException(HttpRequestError.ResponseEnded);
            return await base.SendAsync(request, cancellationToken);
        }
    }
}
