using Xunit;
using static OpSync.Client.Tests.Records;
using static OpSync.Client.Tests.ScriptedGateway;

namespace OpSync.Client.Tests;

/// <summary>Logs, receipts, transactions and heads, against a scripted gateway.</summary>
public sealed class IndexerTests
{
    private const string Contract = "0x4200000000000000000000000000000000000abc";
    private const BlockParts AllParts = BlockParts.Transactions | BlockParts.Receipts | BlockParts.Logs;

    private static readonly string Log = $$"""
        {"address":"{{Contract}}","topics":["{{Hash(1)}}","{{Hash(2)}}"],"data":"0x00ff","blockNumber":"0x5",
        "transactionHash":"{{Hash(3)}}","transactionIndex":"0x11","blockHash":"{{Hash(5)}}","blockTimestamp":"0x6553f10e",
        "logIndex":"0x1869f","removed":false}
        """.ReplaceLineEndings("");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static TheoryData<BlockParts, string> IncompleteBlocks => new()
    {
        { BlockParts.Logs, Header(5) },
        { BlockParts.Logs, Header(5, "\"logs\":null") },
        { BlockParts.Logs, Header(5, "\"logs\":{}") },
        { BlockParts.Logs, Header(5, $"\"logs\":[{Log.Replace("0x00ff", "0x0ff")}]") },
        { BlockParts.Logs, Header(5, $"\"logs\":[{Log.Replace(Hash(2), "0x2")}]") },
        { BlockParts.Logs, Header(5, $"\"logs\":[{Log.Replace("0x1869f", "0x100000000")}]") },
        { AllParts, Header(5, "\"transactions\":[],\"logs\":[]") },
        { AllParts, Header(5, "\"receipts\":[],\"logs\":[]") },
    };

    [Fact]
    public async Task Block_has_typed_logs_and_only_the_requested_parts()
    {
        await using ScriptedGateway gateway = new(Ok(Header(5, $"\"receipts\":[{{}}],\"logs\":[{Log}]"), End(5)));

        List<StreamEvent> events =
            await ReadAsync(gateway, new() { From = 5, To = 5, Include = BlockParts.Receipts | BlockParts.Logs });

        BlockEvent block = Assert.IsType<BlockEvent>(Assert.Single(events));
        BlockLog log = Assert.Single(block.Logs!);
        Assert.Equal((Contract, Hash(3), 17, 99_999), (log.Address, log.TransactionHash, log.TransactionIndex, log.LogIndex));
        Assert.Equal([Hash(1), Hash(2)], log.Topics);
        Assert.Equal("00FF", Convert.ToHexString(log.Data.Span));
        Assert.Equal(Log, log.Json.GetRawText());
        Assert.Equal("[{}]", block.Receipts?.GetRawText());
        Assert.Null(block.Transactions);
    }

    [Fact]
    public async Task Reconnect_repeats_the_includes_and_the_filter()
    {
        await using ScriptedGateway gateway = new(Ok(Header(5, "\"transactions\":[],\"receipts\":[],\"logs\":[]")), Ok(End(5)));
        StreamOptions options = new()
        {
            From = 5,
            To = 5,
            Include = AllParts,
            Addresses = [Contract.Replace("abc", "ABC")],
            Topic0 = [Hash(0), Hash(10)],
            Topic1 = [Hash(1)],
            Topic2 = [Hash(2)],
            Topic3 = [Hash(3)],
        };

        await ReadAsync(gateway, options);

        string content = $"include=transactions,receipts,logs,heads&address={Contract}&topic0={Hash(0)},{Hash(10)}"
            + $"&topic1={Hash(1)}&topic2={Hash(2)}&topic3={Hash(3)}";
        Assert.Equal([$"from=5&to=5&{content}", $"from=6&to=5&parent={Hash(5)}&{content}"], gateway.Queries);
    }

    [Theory]
    [MemberData(nameof(IncompleteBlocks))]
    public async Task Block_with_a_missing_or_malformed_part_is_thrown(BlockParts include, string line)
    {
        await using ScriptedGateway gateway = new(Ok(line, End(5)));

        OpSyncException error =
            await Assert.ThrowsAsync<OpSyncException>(() => ReadAsync(gateway, new() { From = 5, To = 5, Include = include }));

        Assert.Equal("invalid-response", error.Code);
    }

    [Fact]
    public async Task Heads_arrive_in_order_and_do_not_move_the_position()
    {
        await using ScriptedGateway gateway = new(
            Ok(Heads(), Header(5), Header(6), Heads(safe: 5)), Ok(Heads(safe: 6, finalized: 5, caughtUp: true), End(6)));

        List<StreamEvent> events = await ReadAsync(gateway, new() { From = 5, To = 6 });

        Assert.Equal(
            ["safe , finalized , False", "block 5", "block 6", "safe 5, finalized , False", "safe 6, finalized 5, True"],
            events.Select(static e => e switch
            {
                BlockEvent block => $"block {block.Number}",
                ReorgEvent reorg => $"reorg {reorg.Number}",
                HeadsEvent heads => $"safe {heads.Safe?.Number}, finalized {heads.Finalized?.Number}, {heads.CaughtUp}",
            }));
        Assert.Equal(Hash(5), ((HeadsEvent)events[^1]).Finalized?.Hash);
        Assert.Equal($"from=7&to=6&parent={Hash(6)}&include=heads", gateway.Queries[^1]);
    }

    [Fact]
    public async Task Invalid_filter_is_rejected_before_any_request()
    {
        await using ScriptedGateway gateway = new();
        StreamOptions logs = new() { From = 5, Include = BlockParts.Logs };

        await Assert.ThrowsAsync<ArgumentException>(() => ReadAsync(gateway, new() { From = 5, Addresses = [Contract] }));
        await Assert.ThrowsAsync<ArgumentException>(() => ReadAsync(gateway, logs with { Addresses = [""] }));
        await Assert.ThrowsAsync<ArgumentException>(() => ReadAsync(gateway, logs with { Topic2 = [Contract] }));
        Assert.Empty(gateway.Requests);
    }

    private static async Task<List<StreamEvent>> ReadAsync(ScriptedGateway gateway, StreamOptions options)
    {
        using OpSyncClient client = new(gateway.Url) { Time = new SkippingTime() };
        return await client.StreamWithHeadsAsync("c", options).ToListAsync(Token);
    }
}
