using System.Text.Json.Nodes;
using OpSync.Contracts.Receipts;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.SimulationKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Logs;

/// <summary>A log consumer eventually holds exactly the canonical logs, regardless of outages.</summary>
[Full(Part.Interop)]
public sealed class LogCatchUpTests : IAsyncDisposable
{
    private const ulong Last = 900;
    private const ulong SplitAt = 300;

    private static readonly LoggedChain Left = LoggedChain.Make(Last);
    private static readonly LoggedChain Taken = LoggedChain.Make(Last, splitAt: SplitAt);

    private readonly LogHost _host = new(Left, Taken, SplitAt);

    private static string Query => $"{{\"address\":\"{LoggedChain.Contract}\"}}";

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task Burst_of_blocks_delivers_every_log_once_and_in_order()
    {
        await _host.StartAsync(5);
        string filter = await _host.NewFilterAsync(Query);
        (SocketClient client, string id) = await _host.SubscribeAsync(Query);
        using SocketClient open = client;
        await _host.GrowAsync(6, Last);
        string[] expected = Logs(Left, 6, Last);
        Assert.Equal(expected, (await _host.ReadAsync(filter, expected.Length)).Select(KeyOf));
        Assert.Equal(expected, (await LogHost.ReceiveLogsAsync(client, id, expected.Length)).Select(KeyOf));
        Assert.Empty(await _host.ChangesAsync(filter));
    }

    /// <summary>More heads arrive during the outage than the head buffer retains.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Log_filter_catches_up_on_all_canonical_logs_after_receipts_were_unavailable(bool isReplaced)
    {
        await _host.StartAsync(5);
        string filter = await _host.NewFilterAsync(Query);
        HashSet<string> holds = [];
        await _host.GrowAsync(6, 350);
        await UntilHoldsAsync(filter, holds, Logs(Left, 6, 350));
        Func<string, byte[]?> give = _host.Client.Receipts;
        _host.Client.Receipts = static _ => null;
        for (ulong last = 351; last < 900; last += 200) await _host.GrowAsync(last, Math.Min(last + 199, Last));
        if (isReplaced) await _host.ReplaceAsync(Last);
        await TakeChangesAsync(filter, holds);
        Assert.Subset(Logs(Left, 6, 350).ToHashSet(), holds);   // logs of reorged blocks may already be removed
        _host.Client.Receipts = give;
        await UntilHoldsAsync(
            filter, holds,
            isReplaced ? [.. Logs(Left, 6, SplitAt - 1), .. Logs(Taken, SplitAt, Last)] : Logs(Left, 6, Last));
    }

    /// <summary>More heads arrive before the filter's first poll than the head buffer retains.</summary>
    [Fact]
    public async Task Log_filter_first_polled_after_600_new_blocks_returns_all_their_logs()
    {
        await _host.StartAsync(5);
        string filter = await _host.NewFilterAsync(Query);
        string heads = (string)(await _host.Rpc.ResultAsync(Samples.ChainId, "eth_newBlockFilter", "[]"))!;
        for (ulong first = 6; first < 600; first += 200)
        {
            await _host.GrowAsync(first, first + 199);
            await _host.ReadAsync(heads, 200);
        }

        string[] expected = Logs(Left, 6, 605);
        Assert.Equal(expected, (await _host.ReadAsync(filter, expected.Length)).Select(KeyOf));
    }

    /// <summary>The store throws the same exception types as a lost connection, but the subscriber is still connected.</summary>
    [Fact]
    public async Task Subscription_survives_a_brief_store_outage()
    {
        int failures = 0;
        bool isAway = false;
        IReceiptReaderGrain away = StubProxy.Of<IReceiptReaderGrain>((_, _) =>
        {
            Interlocked.Increment(ref failures);
            return Task.FromException<ReceiptsPage>(new StoreUnavailableException("The store is unavailable."));
        });
        await _host.StartAsync(5, over: grains => StubProxy.Over(
            grains, (method, _) => method.ReturnType == typeof(IReceiptReaderGrain) && Volatile.Read(ref isAway) ? away : null));
        (SocketClient client, string id) = await _host.SubscribeAsync(Query);
        using SocketClient open = client;
        Volatile.Write(ref isAway, true);
        await _host.GrowAsync(6, 9);
        await TestTime.UntilAsync(
            () => Task.FromResult(Volatile.Read(ref failures)), static f => f > 1, static _ => "The read was not retried.");
        Volatile.Write(ref isAway, false);
        string[] expected = Logs(Left, 6, 9);
        Assert.Equal(expected, (await LogHost.ReceiveLogsAsync(client, id, expected.Length)).Select(KeyOf));
    }

    private static string[] Logs(LoggedChain chain, ulong first, ulong last) =>
    [
        .. chain.Blocks[(int)(first - 1)..(int)last].SelectMany(static b => Enumerable.Range(0, b.Receipts.Length - 1).Select(
            i => $"{b.Facts.Hash} 0x{i:x}")),
    ];

    private static string KeyOf(JsonNode log) => $"{log["blockHash"]} {log["logIndex"]}";

    /// <summary>Applies the filter's changes to the set and asserts that no log arrives twice.</summary>
    private async Task TakeChangesAsync(string filter, HashSet<string> holds)
    {
        foreach (JsonNode log in await _host.ChangesAsync(filter))
            Assert.True((bool)log["removed"]! ? holds.Remove(KeyOf(log)) : holds.Add(KeyOf(log)), $"{log}");
    }

    /// <summary>Polls the filter and applies its changes until the set contains exactly these logs.</summary>
    private async Task UntilHoldsAsync(string filter, HashSet<string> holds, string[] expected) => await TestTime.UntilAsync(
        async () =>
        {
            await TakeChangesAsync(filter, holds);
            return holds;
        },
        held => held.SetEquals(expected), held => $"{held.Count} logs are held, not {expected.Length}.");
}
