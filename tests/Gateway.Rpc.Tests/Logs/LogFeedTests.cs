using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.OpStack;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;
using OpSync.Gateway.Rpc.Logs;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.Gateway.Security;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Logs;

/// <summary>The logs of new blocks, for subscribers and for filters.</summary>
public sealed class LogFeedTests : IAsyncDisposable
{
    private const ulong Chain = Samples.ChainId;
    private const ulong Last = 20;
    private const ulong SplitAt = 8;

    private static readonly LoggedChain Left = LoggedChain.Make(Last);
    private static readonly LoggedChain Taken = LoggedChain.Make(Last, splitAt: SplitAt);

    private readonly LogHost _host = new(Left, Taken, SplitAt);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private static string Query => $"{{\"address\":\"{LoggedChain.Contract}\",\"topics\":[\"{LoggedChain.Topic}\"]}}";

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task Filter_returns_new_logs_and_marks_reorged_logs_as_removed()
    {
        await _host.StartAsync(5);
        string filter = await _host.NewFilterAsync(Query);
        string few = await _host.NewFilterAsync("{\"fromBlock\":\"0x7\",\"toBlock\":\"0x7\"}");
        Assert.Empty(await _host.ChangesAsync(filter));

        await _host.GrowAsync(6, 9);
        List<JsonNode> first = await _host.ReadAsync(filter, Count(Left, 6, 9));
        AssertAre(Left, 6, 9, first);
        await _host.ReplaceAsync(11);
        List<JsonNode> then = await _host.ReadAsync(filter, Count(Left, SplitAt, 9) + Count(Taken, SplitAt, 11));

        // As in geth: oldest first, and unchanged except for the removed flag.
        JsonNode[] removed = [.. first.Where(static l => HeightOf(l) >= SplitAt).Select(static l => l.DeepClone())];
        foreach (JsonNode log in removed) log["removed"] = true;
        AssertSame(removed, then[..removed.Length]);
        AssertAre(Taken, SplitAt, 11, then[removed.Length..]);

        AssertAre(Left, 7, 7, await _host.ChangesAsync(few));
        JsonNode? all = await _host.Rpc.ResultAsync(Chain, "eth_getFilterLogs", $"[\"{few}\"]");
        Assert.Equal(Count(Left, 7, 7), all!.AsArray().Count);
    }

    [Fact]
    public async Task Subscriber_receives_new_logs_and_reorged_logs_marked_as_removed()
    {
        await _host.StartAsync(5);
        (SocketClient client, string id) = await _host.SubscribeAsync(Query);
        using SocketClient open = client;

        await _host.GrowAsync(6, 9);
        AssertAre(Left, 6, 9, await LogHost.ReceiveLogsAsync(client, id, Count(Left, 6, 9)));
        await _host.ReplaceAsync(10);
        List<JsonNode> removed = await LogHost.ReceiveLogsAsync(client, id, Count(Left, SplitAt, 9));
        Assert.All(removed, static l => Assert.True((bool)l["removed"]!));
        AssertAre(Left, SplitAt, 9, removed, isRemoved: true);
        AssertAre(Taken, SplitAt, 10, await LogHost.ReceiveLogsAsync(client, id, Count(Taken, SplitAt, 10)));
    }

    /// <summary>Execution clients serve a block's receipts only while it is canonical.</summary>
    [Fact]
    public async Task Block_reorged_out_before_its_receipts_arrive_does_not_stall_the_filter()
    {
        await _host.StartAsync(5);
        string filter = await _host.NewFilterAsync(Query);
        HashSet<string> later = [.. Left.Blocks.Select(static b => $"{b.Facts.Hash}").Skip((int)SplitAt)];
        Func<string, byte[]?> give = _host.Client.Receipts;
        _host.Client.Receipts = hash => later.Contains(hash) ? null : give(hash);
        await _host.GrowAsync(6, 10);
        AssertAre(Left, 6, SplitAt, await _host.ReadAsync(filter, Count(Left, 6, SplitAt)));
        Assert.Empty(await _host.ChangesAsync(filter));

        await _host.ReplaceAsync(10);
        List<JsonNode> then = await _host.ReadAsync(filter, Count(Left, SplitAt, SplitAt) + Count(Taken, SplitAt, 10));
        AssertAre(Taken, SplitAt, 10, then[Count(Left, SplitAt, SplitAt)..]);
    }

    [Fact]
    public async Task Concurrent_reads_of_a_blocks_receipts_cause_one_client_request()
    {
        await _host.StartAsync(5);
        int calls = 0;
        using ManualResetEventSlim hasAll = new();
        byte[]? Give(string hash)
        {
            Interlocked.Increment(ref calls);
            hasAll.Wait(Token);
            return Left.FindReceipts(hash);
        }

        _host.Client.Receipts = Give;
        BlockLogs logs = _host.Rpc.Services.GetRequiredService<BlockLogs>();
        (BlockInfo facts, _, Receipt[] receipts) = Left.Blocks[4];
        ReceiptsBlockRef place = new(facts.Id, ReceiptList.ComputeRoot(receipts, hasNonces: true));
        Task<Receipt[]?>[] reading = [.. Enumerable.Range(0, 9).Select(_ => logs.ReadAsync(RpcHost.Chain(Left.Spec), place))];
        hasAll.Set();
        Assert.All(await Task.WhenAll(reading), r => Assert.Equal(receipts.Length, r!.Length));
        Assert.Equal(1, calls);
    }

    [Fact]
    public async Task Filter_poll_that_fails_for_lack_of_response_memory_loses_no_logs()
    {
        const long room = 1 << 20;
        const ulong last = 4;

        // A slow poll can return a single block's logs, so each log must exceed the size that needs no budget.
        LoggedChain chain = LoggedChain.Make(last, dataBytes: BudgetedBuffer.UnbudgetedBytes);
        await using LogHost host = new(chain, chain, splitAt: last);
        await host.StartAsync(
            1,
            new RpcLimits { AnswersBytesMax = room, CallerAnswersBytesMax = room, QueueTimeout = TimeSpan.FromMilliseconds(1) });
        string filter = await host.NewFilterAsync(Query);
        await host.GrowAsync(2, last);
        CallerBudget answers = host.Rpc.Services.GetRequiredService<RpcBudgets>().Responses;
        Caller other = new(-1);
        Assert.True(answers.TryTake(other, room));
        JsonNode answer = await TestTime.UntilAsync(
            () => host.Rpc.CallAsync(Chain, "eth_getFilterChanges", $"[\"{filter}\"]"),
            static a => a["result"] is not JsonArray { Count: 0 });
        Assert.NotNull(answer["error"]);
        answers.Return(other, room);

        AssertAre(chain, 2, last, await host.ReadAsync(filter, Count(chain, 2, last)));
        Assert.Empty(await host.ChangesAsync(filter));
    }

    [Fact]
    public async Task Logs_of_a_range_come_from_one_branch_despite_a_concurrent_reorg()
    {
        await _host.StartAsync(10);
        Func<string, byte[]?> give = _host.Client.Receipts;
        Action? once = () => _host.ReplaceAsync(10).GetAwaiter().GetResult();
        _host.Client.Receipts = hash =>
        {
            Interlocked.Exchange(ref once, null)?.Invoke();
            return give(hash);
        };
        JsonNode logs = (await _host.Rpc.ResultAsync(
            Chain, "eth_getLogs", $"[{{\"fromBlock\":\"0x7\",\"toBlock\":\"0xa\",\"address\":\"{LoggedChain.Contract}\"}}]"))!;
        Assert.Null(once);
        List<JsonNode> found = [.. logs.AsArray().Select(static l => l!)];
        AssertAre(Left, 7, 7, found[..Count(Left, 7, 7)]);
        AssertAre(Taken, SplitAt, 10, found[Count(Left, 7, 7)..]);
    }

    private static int Count(LoggedChain chain, ulong first, ulong last) =>
        chain.Blocks[(int)(first - 1)..(int)last].Sum(static b => b.Receipts.Length - 1);

    private static ulong HeightOf(JsonNode log) => Convert.ToUInt64((string)log["blockNumber"]!, 16);

    /// <summary>Fails unless these are the logs of the blocks' receipts, in their order.</summary>
    private static void AssertAre(LoggedChain chain, ulong first, ulong last, List<JsonNode> logs, bool isRemoved = false)
    {
        List<JsonNode> expected = [];
        foreach ((BlockInfo facts, _, _) in chain.Blocks[(int)(first - 1)..(int)last])
        {
            foreach (JsonNode? receipt in JsonNode.Parse(chain.FindReceipts(facts.Hash.ToString())!)!.AsArray())
                expected.AddRange(receipt!["logs"]!.AsArray().Select(static l => l!.DeepClone()));
        }

        foreach (JsonNode log in expected) log["removed"] = isRemoved;
        AssertSame(expected, logs);
    }

    private static void AssertSame(IEnumerable<JsonNode> expected, IEnumerable<JsonNode> logs) =>
        Assert.Equal(expected.Select(static l => l.ToJsonString()), logs.Select(static l => l.ToJsonString()));
}
