using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Rpc.Logs;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Members;
using OpSync.Gateway.Streaming.Rules;
using OpSync.SiloKit;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Streaming;

/// <summary>The parameter <c>include</c> of a stream, with a real silo. The simulation covers late receipts and reorgs.</summary>
public sealed class StreamIncludeTests
{
    private const ulong Chain = Samples.ChainId;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Members_equal_the_results_of_JSON_RPC_for_blocks_with_and_without_stored_headers()
    {
        LoggedChain chain = LoggedChain.Make(60, noLogsAt: static n => n % 5 == 0, milliseconds: 200);
        await using LogHost host = new(chain, chain, splitAt: 61);
        await host.StartAsync(10);
        await StoreWithHeadersAsync(host.Rpc, chain, 10..60);
        await using StreamHost gateway = await StreamHost.StartAsync(host.Rpc, chain);

        JsonNode[] records = await gateway.ReadAsync("from=1&to=60&format=header&include=transactions,receipts&include=logs");

        Assert.Equal((61, "end"), (records.Length, (string?)records[^1]["type"]));
        foreach ((int index, JsonNode record) in records[..^1].Index())
        {
            string number = $"\"0x{index + 1:x}\"";
            JsonNode block = (await host.Rpc.ResultAsync(Chain, "eth_getBlockByNumber", $"[{number},true]"))!;
            Assert.Equal(["type", "block", "transactions", "receipts", "logs"], record.AsObject().Select(static m => m.Key));
            AssertEqual(block["transactionsRoot"], record["block"]!["transactionsRoot"]);
            AssertEqual(block["transactions"], record["transactions"]);
            AssertEqual(await host.Rpc.ResultAsync(Chain, "eth_getBlockReceipts", $"[{number}]"), record["receipts"]);
            AssertEqual(
                await host.Rpc.ResultAsync(Chain, "eth_getLogs", $"[{{\"fromBlock\":{number},\"toBlock\":{number}}}]"),
                record["logs"]);
        }

        JsonNode withoutReceipts = (await gateway.ReadAsync("from=1&to=1&include=transactions,logs"))[0];
        Assert.Null(withoutReceipts["transactions"]![0]!["nonce"]);
        StreamResources resources = gateway.Services.GetRequiredService<StreamResources>();
        Assert.NotEqual(0, resources.ReceiptBudget.Peak);
        await TestTime.UntilAsync(() => Task.FromResult(resources.ReceiptBudget.Used), static used => used == 0);
    }

    [Fact]
    public async Task Filter_selects_logs_as_eth_getLogs_does_and_fetches_no_receipts_that_the_bloom_rules_out()
    {
        LoggedChain chain = LoggedChain.Make(30);
        ConcurrentQueue<string> fetched = [];
        await using LogHost host = new(chain, chain, splitAt: 31);
        host.Client.Receipts = hash =>
        {
            fetched.Enqueue(hash);
            return chain.FindReceipts(hash);
        };
        await host.StartAsync(30);
        await using StreamHost gateway = await StreamHost.StartAsync(host.Rpc, chain);
        int[] numbers = [.. Enumerable.Range(1, 30).Where(n => chain.Blocks[n - 1].Receipts.Length > 1).Take(3)];
        string[] topics = [.. numbers.Select(static n => $"0x{n:x64}")];
        string other = $"0x{new string('B', 40)}";

        JsonNode[] records = await gateway.ReadAsync(
            $"from=1&to=30&include=logs&address={other},{LoggedChain.Contract}"
                + $"&topic1={topics[0]},{topics[1]}&topic1={topics[2]}");

        Assert.Equal(numbers.Select(n => chain.Blocks[n - 1].Facts.Hash.ToString()).ToHashSet(), fetched.ToHashSet());
        JsonNode expected = (await host.Rpc.ResultAsync(
            Chain, "eth_getLogs",
            $"[{{\"fromBlock\":\"0x1\",\"toBlock\":\"0x1e\",\"topics\":[null,{JsonSerializer.Serialize(topics)}]}}]"))!;
        Assert.NotEmpty(expected.AsArray());
        Assert.Equal(31, records.Length);
        Assert.Equal(
            expected.AsArray().Select(static log => log!.ToJsonString()),
            records[..^1].SelectMany(static r => r["logs"]!.AsArray()).Select(static log => log!.ToJsonString()));

        // The bloom has no positions, so only the logs themselves rule this out.
        JsonNode[] misplaced = await gateway.ReadAsync($"from=1&to=30&include=logs&topic1={LoggedChain.Topic}");
        Assert.All(misplaced[..^1], static r => Assert.Empty(r["logs"]!.AsArray()));

        string tooMany = string.Join(',', Enumerable.Repeat(LoggedChain.Topic, StreamIncludeParser.FilterValuesMax));
        Assert.Equal(2, (await gateway.ReadAsync($"from=1&to=1&include=logs&topic0={tooMany}")).Length);
        using HttpResponseMessage refusal =
            await gateway.Client.GetAsync($"stream?from=1&include=logs&topic0={tooMany}&address={other}", Token);
        Assert.Equal(HttpStatusCode.BadRequest, refusal.StatusCode);
    }

    [Fact]
    public async Task Heads_records_follow_the_blocks_that_they_name_and_precede_the_end()
    {
        LoggedChain chain = LoggedChain.Make(20);
        FakeHeads heads = new(Chain);
        heads.Update(r => r with { State = FollowState.Live, Unsafe = HeadAt(20), Safe = HeadAt(15), Finalized = HeadAt(5) });
        await using RpcHost silo =
            await RpcHost.StartAsync(new GatewaySettings { Chains = [RpcHost.Chain(chain.Spec)] }, over: heads.Over);
        await chain.StoreAsync(silo.Directory.Blocks, Token);
        await using StreamHost gateway = await StreamHost.StartAsync(silo, chain);

        JsonNode[] records = await gateway.ReadAsync("from=11&to=20&include=heads");
        JsonNode[] resumed = await gateway.ReadAsync($"from=5&to=4&parent={chain.Blocks[3].Facts.Hash}&include=heads");

        Assert.Equal(13, records.Length);
        Assert.Equal("""{"type":"heads","safe":null,"finalized":null,"caughtUp":false}""", records[0].ToJsonString());
        Assert.Equal($$"""{"type":"heads","safe":{{Id(15)}},"finalized":null,"caughtUp":true}""", records[^2].ToJsonString());
        Assert.Equal(
            $$"""{"type":"heads","safe":{{Id(4)}},"finalized":{{Id(4)}},"caughtUp":false}""", resumed[^2].ToJsonString());

        string Id(int number) => $$"""{"number":{{number}},"hash":"{{chain.Blocks[number - 1].Facts.Hash}}"}""";

        Head HeadAt(int number)
        {
            BlockInfo block = chain.Blocks[number - 1].Facts;
            return new Head(new L2BlockRef(block.Id, block.ParentHash, block.Timestamp, null, 0), HeadSource.Signature, default);
        }
    }

    [Fact]
    public async Task Block_with_100_000_logs_is_written_in_small_parts_and_arrives_whole()
    {
        const int Copies = 100_000;
        LoggedChain chain = LoggedChain.Make(1, copies: Copies);
        (BlockInfo facts, byte[] wire, Receipt[] receipts) = chain.Blocks[0];
        byte[] list = ReceiptList.Write(receipts);
        int count = receipts.Sum(Codec.Json.ReceiptJson.CountLogs);
        Assert.InRange(count, Copies, int.MaxValue);

        ArrayBufferWriter<byte> part = new();
        ServedBlock block = new(facts.Id, facts.ParentHash, facts.Timestamp, wire, null) { Receipts = list };
        StreamIncludes content = new() { HasReceipts = true, Logs = LogFilter.Of([], []) };
        using (BlockRecordEncoder encoder = new(part, chain.Spec, block, BlockFormat.Header, content, new SenderCache(1 << 20)))
        {
            for (bool isComplete = false; !isComplete; part.ResetWrittenCount())
            {
                isComplete = encoder.WritePart();
                Assert.InRange(part.WrittenCount, 1, 2 * BlockRecordEncoder.PartBytes);
            }
        }

        await using LogHost host = new(chain, chain, splitAt: 2);
        await host.StartAsync(1);
        await host.Rpc.Directory.Blocks.Receipts!.AppendAsync([new StoredReceipts(facts.Id, list, [])], 1, Token);
        await using StreamHost gateway = await StreamHost.StartAsync(host.Rpc, chain);
        byte[] body = await gateway.Client.GetByteArrayAsync("stream?from=1&to=1&format=header&include=logs", Token);

        ReadOnlyMemory<byte> rest = body.AsMemory(body.AsSpan().IndexOf("{\"type\":\"block\""u8));
        using JsonDocument record = JsonDocument.Parse(rest[..rest.Span.IndexOf((byte)'\n')]);
        Assert.Equal(
            Enumerable.Range(0, count).Select(static i => $"0x{i:x}"),
            record.RootElement.GetProperty("logs").EnumerateArray().Select(static l => l.GetProperty("logIndex").GetString()!));
    }

    [Fact]
    public async Task Format_header_takes_the_transactions_root_from_the_stored_header_on_every_route()
    {
        LoggedChain chain = LoggedChain.Make(1);
        (BlockInfo facts, byte[] wire, _) = chain.Blocks[0];

        // Padding makes the block large enough for its header to be read, and an altered root shows that it was.
        byte[] padded = [.. wire, 0xfe, 0x00, 0x80, 0x00, .. new byte[0x8000]];
        byte[] header = HeaderOf(chain, 0);
        int at = header.AsSpan().IndexOf(StoredHeaders.FindTransactionsRoot(header)!.Value.ToArray());
        header.AsSpan(at, Hash32.Size).Clear();
        await using RpcHost silo = await RpcHost.StartAsync(new GatewaySettings { Chains = [RpcHost.Chain(chain.Spec)] });
        StoredBlock stored = new(1, facts.Hash, facts.ParentHash, facts.Timestamp, padded, Header: header);
        await silo.Directory.Blocks.AppendAsync([new AppendItem(stored, TrustRank.Configured)], Token);
        await using StreamHost gateway = await StreamHost.StartAsync(silo, chain);

        foreach (string route in (string[])["blocks/1?", $"blocks/{facts.Hash}?", "blocks?from=1&", "stream?from=1&to=1&"])
        {
            string body = await gateway.Client.GetStringAsync($"{route}format=header", Token);
            Assert.Contains($"\"transactionsRoot\":\"{default(Hash32)}\"", body, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Chain_without_a_source_of_receipts_refuses_logs_but_streams_transactions()
    {
        LoggedChain chain = LoggedChain.Make(2);
        await using RpcHost silo = await RpcHost.StartAsync(new GatewaySettings { Chains = [RpcHost.Chain(chain.Spec)] });
        await chain.StoreAsync(silo.Directory.Blocks, Token);
        await using StreamHost gateway = await StreamHost.StartAsync(silo, chain);

        using HttpResponseMessage refusal = await gateway.Client.GetAsync("stream?from=1&to=2&include=logs", Token);

        Assert.Equal(HttpStatusCode.UnprocessableEntity, refusal.StatusCode);
        JsonNode problem = JsonNode.Parse(await refusal.Content.ReadAsStringAsync(Token))!;
        Assert.Equal(("no-receipts", false), ((string?)problem["code"], (bool)problem["retry"]!));
        Assert.NotEmpty((await gateway.ReadAsync("from=1&to=2&include=transactions"))[1]["transactions"]!.AsArray());
    }

    private static void AssertEqual(JsonNode? expected, JsonNode? actual) =>
        Assert.Equal(expected!.ToJsonString(), actual!.ToJsonString());

    private static byte[] HeaderOf(LoggedChain chain, int index)
    {
        byte[] header = new byte[BlockHeaderView.SizeMax];
        return header[..HeaderExtractor.Extract(chain.Spec, chain.Blocks[index].Wire, chain.Blocks[index].Facts.Id, header)];
    }

    private static async Task StoreWithHeadersAsync(RpcHost silo, LoggedChain chain, Range part) =>
        await silo.Directory.Blocks.AppendAsync(
            [
                .. chain.Blocks.Take(part).Select(b => new AppendItem(
                    new StoredBlock(
                        b.Facts.Number, b.Facts.Hash, b.Facts.ParentHash, b.Facts.Timestamp, b.Wire,
                        Header: HeaderOf(chain, (int)b.Facts.Number - 1)),
                    TrustRank.Configured)),
            ],
            Token);
}
