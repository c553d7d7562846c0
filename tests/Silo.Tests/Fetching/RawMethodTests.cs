using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>Fetches raw blocks and receipts, and compares them with what the same endpoint returns as JSON.</summary>
public sealed class RawMethodTests : IReadBudget, IDisposable
{
    private const string RawBlock = "debug_getRawBlock", JsonBlock = "eth_getBlockByNumber";
    private const string RawReceipts = "debug_getRawReceipts", JsonReceipts = "eth_getBlockReceipts";

    /// <summary>Without later hardforks, a JSON block's layout follows only from its fields.</summary>
    private static readonly ChainSpec Chain = new(
        DevnetBlocks.ChainId, default, 0, default, ForkSchedule.FromGenesis(Fork.Regolith), new BlockTime(0, 2_000));

    private readonly JsonRpcClient _rpc = new(PatientTime.Instance);
    private readonly List<string[]> _requests = [];   // the methods of each one

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask ExtendAsync(int moreBytes, CancellationToken cancellationToken) => ValueTask.CompletedTask;

    public void Dispose() => _rpc.Dispose();

    [Theory]
    [InlineData("op-geth")]
    [InlineData("op-reth")]
    public async Task Recorded_raw_blocks_of_every_layout_are_the_same_payloads_as_their_JSON(string name)
    {
        JsonElement[] recording = Load(name);
        foreach (JsonElement block in BlocksOf(recording))
        {
            // The recording has no consecutive blocks, so a copy of each one serves as its child.
            JsonNode child = JsonNode.Parse(block.GetRawText())!;
            child["parentHash"] = block.Member("hash").Text();
            await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, _ => JsonSerializer.SerializeToUtf8Bytes(child))
            {
                RawBlock = which => Find(recording, RawBlock, which),
            };

            ulong number = block.Member("number").Number()!.Value;
            Stack<SpanPart>? parts = await RpcRawBlocks.TryFetchAsync(Connect(endpoint), number, 2, this, Token);

            Assert.Null(PayloadJson.ReadUnchecked(block, Chain, out byte[]? expected));
            Assert.Equal(expected, ToWire(parts!.Peek()));
        }
    }

    [Fact]
    public async Task Raw_blocks_are_used_after_one_unbatched_probe_and_end_with_a_JSON_block()
    {
        await using RpcEndpoint endpoint = ServeDevnet(DevnetRaw);
        RpcSyncClient client = Connect(endpoint);

        byte[][] asJson = await FetchBlocksAsync(client, 190, 32);
        await FetchBlocksAsync(client, 1, 32);
        byte[][] asRaw = await FetchBlocksAsync(client, 190, 32);

        string[] json = [.. Enumerable.Repeat(JsonBlock, 32)];
        Assert.Equal([json, json, [RawBlock], [.. Enumerable.Repeat(RawBlock, 31), JsonBlock]], _requests);
        Assert.Equal(asJson, asRaw);
    }

    [Theory]
    [InlineData(false, null, 1)]
    [InlineData(true, 5_000.0, 0)]
    public async Task Endpoint_without_the_method_is_probed_once_and_one_with_a_quota_never(bool hasRaw, double? rate, int probes)
    {
        await using RpcEndpoint endpoint = ServeDevnet(hasRaw ? DevnetRaw : null);
        RpcSyncClient client = Connect(endpoint, rate);

        for (int i = 0; i < 5; i++) await FetchBlocksAsync(client, 1, 32);

        Assert.Equal(probes, _requests.Sum(static methods => methods.Count(static m => m == RawBlock)));
    }

    [Theory]
    [InlineData("error")]
    [InlineData("\"0x\"")]
    [InlineData("null")]
    [InlineData("header")]
    [InlineData("transaction")]
    [InlineData("batch")]
    public async Task Span_with_a_failed_or_damaged_raw_block_is_repeated_as_JSON_without_consequences(string fault)
    {
        await using RpcEndpoint endpoint = ServeDevnet(which => which != "0x69" ? DevnetRaw(which) : fault switch
        {
            "error" => null,
            "header" => Damage(DevnetRaw(which), 200),   // a digit of the state root
            "transaction" => Damage(DevnetRaw(which), ^12),
            "batch" => DevnetRaw(which),
            _ => Encoding.ASCII.GetBytes(fault),
        });
        RpcSyncClient client = Connect(endpoint);
        byte[][] expected = await FetchBlocksAsync(client, 100, 32);
        await FetchBlocksAsync(client, 1, 32);
        int batchMax = client.BatchMax;
        int rawRequest = endpoint.Requests + 1;
        if (fault == "batch") endpoint.Refusal = request => request == rawRequest ? (413, "", null) : null;
        _requests.Clear();

        Assert.Equal(expected, await FetchBlocksAsync(client, 100, 32));
        await FetchBlocksAsync(client, 100, 32);

        Assert.Equal([RawBlock, JsonBlock, JsonBlock], _requests.Select(static methods => methods[0]));
        Assert.Equal(batchMax, client.BatchMax);

        static byte[] Damage(byte[] json, Index position)
        {
            byte[] damaged = [.. json];
            ref byte digit = ref damaged[position];
            digit = (byte)(digit == '1' ? '2' : '1');
            return damaged;
        }
    }

    [Theory]
    [InlineData("op-geth")]
    [InlineData("op-reth")]
    public async Task Recorded_raw_receipts_are_verified_and_equal_their_JSON_also_before_Canyon(string name)
    {
        JsonElement[] recording = Load(name);
        await using RpcEndpoint endpoint = ServeReceipts(recording);
        RpcSyncClient client = Connect(endpoint);
        byte[]?[] asJson = await FetchReceiptsUntilProbedAsync(client, recording);

        byte[]?[] asRaw = await FetchReceiptsAsync(client, recording);

        Assert.Equal([[.. Enumerable.Repeat(RawReceipts, 5)]], _requests);
        Assert.All(asRaw, Assert.NotNull);
        Assert.Equal(asJson, asRaw);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("[]")]
    [InlineData("null")]
    [InlineData("[\"0x7ec0\"]")]
    [InlineData("other")]
    public async Task Batch_with_missing_or_mismatching_raw_receipts_is_repeated_as_JSON(string? result)
    {
        JsonElement[] recording = Load("op-geth");
        await using RpcEndpoint endpoint = ServeReceipts(recording);
        RpcSyncClient client = Connect(endpoint);
        byte[]?[] expected = await FetchReceiptsUntilProbedAsync(client, recording);
        string[] hashes = [.. BlocksOf(recording).Select(static b => b.Member("hash").Text()!)];
        endpoint.RawReceipts = which => (which == hashes[3], result) switch
        {
            (false, _) => Find(recording, RawReceipts, which),
            (_, "other") => Find(recording, RawReceipts, hashes[4]),
            (_, null) => null,
            _ => Encoding.ASCII.GetBytes(result),
        };

        Assert.Equal(expected, await FetchReceiptsAsync(client, recording));
        await FetchReceiptsAsync(client, recording);

        Assert.Equal([RawReceipts, JsonReceipts, JsonReceipts], _requests.Select(static methods => methods[0]));
    }

    [Fact]
    public async Task Probe_that_is_rate_limited_sets_no_limit_for_other_calls()
    {
        await using RpcEndpoint endpoint = ServeDevnet(DevnetRaw);
        endpoint.Method = static method => method == RawBlock ? "\"error\":{\"code\":429,\"message\":\"rate limit\"}" : null;
        RpcSyncClient client = Connect(endpoint);
        for (int i = 0; i < 2; i++) await FetchBlocksAsync(client, 1, 32);
        Assert.Equal((RawBlock, false), (_requests[^1][0], client.RawBlocks.IsUsable));
        Assert.DoesNotContain(client.Meter.Take(), static batch => batch.Refused > 0);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(4, false)]
    public async Task Canceled_raw_batch_disables_the_method_only_if_it_was_slow(int seconds, bool isUsable)
    {
        FakeTime time = new();
        RawMethod method = new(static () => false, time);
        using MemoryStream text = new("{\"result\":1}"u8.ToArray());
        RpcBlocks probe = new(await UntrustedJsonDocument.ReadAsync(text, 1_000, null, Token), 1, default, new Uri("http://a"));
        await method.ProbeAsync(_ => Task.FromResult(probe), static _ => true, Token);
        TaskCompletionSource<RpcBlocks> sending = new();
        Task<object?> batch = method.TryAsync(sending.Task, static _ => Task.FromResult<object?>(null));

        time.Advance(TimeSpan.FromSeconds(seconds));
        sending.SetCanceled(Token);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => batch);
        Assert.Equal(isUsable, method.IsUsable);
    }

    private RpcEndpoint ServeDevnet(Func<string, byte[]?>? raw) =>
        new(DevnetBlocks.ChainId, DevnetBlocks.Find) { RawBlock = raw, OnRequest = Record };

    private RpcEndpoint ServeReceipts(JsonElement[] recording) => new(DevnetBlocks.ChainId, static _ => null)
    {
        Receipts = which => Find(recording, JsonReceipts, which),
        RawReceipts = which => Find(recording, RawReceipts, which),
        OnRequest = Record,
    };

    private void Record(JsonElement request)
    {
        IEnumerable<JsonElement> calls = request.ValueKind == JsonValueKind.Array ? request.Items() : [request];
        _requests.Add([.. calls.Select(static call => call.Member("method").Text()!)]);
    }

    private RpcSyncClient Connect(RpcEndpoint endpoint, double? rate = null) => new(
        _rpc, new BlockEndpoint(endpoint.Url, PeerPreference.Usual, []), new ReloadableOptions<ChainSpec>(Chain),
        new RpcEndpointLimits { Rate = rate }, PatientTime.Instance);

    private async Task<byte[][]> FetchBlocksAsync(RpcSyncClient client, ulong first, int count) => await RpcSpanReader
        .ReadAsync(client, first, count, this, static problem => Assert.Fail(problem.Text), NullLogger.Instance, Token)
        .Select(ToWire).ToArrayAsync(Token);

    private async Task<byte[]?[]> FetchReceiptsUntilProbedAsync(RpcSyncClient client, JsonElement[] recording)
    {
        byte[]?[] lists = [];
        for (int results = 0; results < RawMethod.ResultsBeforeProbe; results += lists.Length)
            lists = await FetchReceiptsAsync(client, recording);
        Assert.Equal([RawReceipts], _requests[^1]);
        _requests.Clear();
        return lists;
    }

    private async Task<byte[]?[]> FetchReceiptsAsync(RpcSyncClient client, JsonElement[] recording)
    {
        GetReceiptsRequest request = new(
        [
            .. BlocksOf(recording).Select(static b => new ReceiptsBlockRef(
                new BlockId(b.Member("number").Number()!.Value, Hash32.Parse(b.Member("hash").Text()!)),
                Hash32.Parse(b.Member("receiptsRoot").Text()!))),
        ]);
        PeerResponse response = await client.QueryAsync(request, this, Token);
        Assert.Equal(FetchOutcome.Good, response.Outcome);
        return Assert.IsType<ReceiptsResponse>(response.Value).Lists;
    }

    private static byte[] ToWire(SpanPart part) =>
        part.PlainSize > 0 ? PayloadResponse.Pack(part.Wire!.Memory.Span[..part.PlainSize]) : part.Wire!.Memory.ToArray();

    private static JsonElement[] Load(string name)
    {
        string path = RepositoryRoot.Combine("tests", "Vectors", "raw", $"{name}.jsonl.gz");
        using StreamReader lines = new(new GZipStream(File.OpenRead(path), CompressionMode.Decompress));
        return [.. lines.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static l => JsonElement.Parse(l))];
    }

    private static IEnumerable<JsonElement> BlocksOf(JsonElement[] recording) =>
        recording.Where(static call => call.Member("method").Text() == JsonBlock).Select(static call => call.Member("result"));

    private static byte[] Find(JsonElement[] recording, string method, string which) => Encoding.UTF8.GetBytes(
        recording.Single(call => call.Member("method").Text() == method && call.Member("params")[0].Text() == which)
            .Member("result").GetRawText());

    /// <summary>Returns the result of <c>debug_getRawBlock</c> for a hex number.</summary>
    private static byte[] DevnetRaw(string which)
    {
        JsonElement json = JsonElement.Parse(DevnetBlocks.Find(which));
        Assert.Null(PayloadJson.ReadBlock(json, DevnetChain.Spec, out ExecutionPayload payload, out PayloadVersion version));
        ExecutionPayloadView.Read(payload.ToSsz(version), version, out ExecutionPayloadView view);
        return RawResults.Block(view);
    }
}
