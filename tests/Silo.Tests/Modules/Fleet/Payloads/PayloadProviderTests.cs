using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Net;
using System.Text.Json;
using OpSync.Demo.Samples;
using OpSync.Modules.Fleet.Calls;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Payloads;
using OpSync.Modules.Heads.Tip;
using OpSync.Silo.Chains;
using OpSync.Silo.Http;
using OpSync.SimulationKit;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;
using Call = OpSync.Modules.Fleet.Payloads.PayloadCallCache.Call;

namespace OpSync.Silo.Tests.Modules.Fleet.Payloads;

/// <summary>The memory of payload calls, with the smallest budget and blocks of 2 MB, of which 4 calls fit.</summary>
public sealed class PayloadProviderTests : IDisposable
{
    private const int Top = 14;
    private const long CallBytes = 4 << 20;

    private static readonly SampleChain Chain = new(new SampleChainOptions { BlockBytes = 2_000_000 });

    private static readonly StoredBlock[] Blocks =
    [
        .. Chain.Blocks(Top).Select(
            static b => new StoredBlock(b.Facts.Number, b.Facts.Hash, b.Facts.ParentHash, b.Facts.Timestamp, b.ToWire())),
    ];

    private static readonly NodeAddress Node = new(Chain.Spec.ChainId, NodeKind.Engine, new Uri("http://client.invalid"), null);

    private readonly FakeTime _time = new();
    private readonly ByteBudget _budget = new(32 << 20);
    private readonly TipBuffer _tip = new();
    private readonly ConcurrentQueue<ulong> _reads = [];
    private readonly PayloadCallCache _cache;
    private readonly PayloadProvider _payloads;
    private Func<StoredBlock, Task<StoredBlock?>> _read = Task.FromResult<StoredBlock?>;

    public PayloadProviderTests()
    {
        IBlockStore store = StubProxy.Of<IBlockStore>((_, arguments) =>
        {
            ulong number = (ulong)arguments[0]!;
            _reads.Enqueue(number);
            return new ValueTask<StoredBlock?>(_read(Block((int)number)));
        });
        _cache = new PayloadCallCache(_budget, _time);
        _payloads = new PayloadProvider(
            new ServedChain(Chain.Spec, store), _tip, new StoreReadGuard(_time), _cache, _budget, _time);
        _payloads.SetStoredTop(Top);
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _cache.Dispose();

    [Fact]
    public async Task Nodes_that_need_the_same_block_share_one_read_and_one_buffer()
    {
        Call[] calls = await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => AcquireAsync(1)));
        foreach (Call call in calls) _payloads.Release(call);
        Call later = await AcquireAsync(1);

        Assert.All(calls, call => Assert.Same(later, call));
        Assert.Equal([1UL], _reads);
        Assert.Equal(CallBytes, _cache.ReservedBytes);
        AssertIsCallOf(1, later);
    }

    [Fact]
    public async Task Lagging_nodes_get_memory_in_order_of_arrival_and_the_tip_does_not_wait()
    {
        foreach (StoredBlock block in Blocks) _tip.Add(block);
        Call[] held = await Task.WhenAll(Enumerable.Range(1, 4).Select(AcquireAsync));
        Task<Call>[] waiting = [AcquireAsync(7), AcquireAsync(5), AcquireAsync(6)];

        Call atTip = await AcquireAsync(Top);
        AssertIsCallOf(Top, atTip);
        _payloads.Release(atTip);

        for (int i = 0; i < waiting.Length; i++)
        {
            Assert.All(waiting[i..], static later => Assert.False(later.IsCompleted));
            _payloads.Release(held[i]);
            await waiting[i];
        }

        Assert.Empty(_reads);
    }

    [Fact]
    public async Task Lagging_nodes_advance_one_block_at_a_time_while_pending_writes_hold_the_whole_budget()
    {
        Assert.True(_budget.TryTake(_budget.Capacity, urgent: true));
        Call first = await AcquireAsync(1);
        _tip.Add(Block(2));
        Task<Call> second = AcquireAsync(2);
        Assert.False(second.IsCompleted);

        _payloads.Release(first);

        AssertIsCallOf(2, await second);
    }

    [Fact]
    public async Task Wait_for_memory_times_out_with_the_setting_to_raise()
    {
        foreach (StoredBlock block in Blocks) _tip.Add(block);
        Call[] held = await Task.WhenAll(Enumerable.Range(1, 4).Select(AcquireAsync));
        Task<Call> waiting = AcquireAsync(5);

        _time.Advance(TimeSpan.FromSeconds(30));

        Assert.Contains("memoryBudgetMib", (await Assert.ThrowsAsync<IOException>(() => waiting)).Message);
        _payloads.Release(held[0]);
        AssertIsCallOf(5, await AcquireAsync(5));
    }

    [Fact]
    public async Task Gossiped_block_does_not_wait_for_a_hung_read_of_the_same_block()
    {
        _read = static _ => new TaskCompletionSource<StoredBlock?>().Task;
        Task<Call> fromStore = AcquireAsync(Top);
        _tip.Add(Block(Top));

        AssertIsCallOf(Top, await AcquireAsync(Top));
        AssertIsCallOf(Top, await fromStore);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]   // fails its checksum, after memory was reserved
    public async Task Corrupt_block_fails_and_is_read_again_after_a_repair(bool isTruncated)
    {
        byte[] corrupt = Block(1).Wire.ToArray();
        corrupt[19] ^= 1;
        _read = block => Task.FromResult<StoredBlock?>(block with { Wire = isTruncated ? corrupt[..30] : corrupt });
        await Assert.ThrowsAsync<InvalidDataException>(() => AcquireAsync(1));
        await TestTime.SpinUntilAsync(() => _budget.Used == 0);

        _read = Task.FromResult<StoredBlock?>;

        AssertIsCallOf(1, await AcquireAsync(1));
    }

    [Fact]
    public async Task Nodes_at_random_heights_get_intact_calls_within_half_of_the_budget_and_then_hold_nothing()
    {
        await Task.WhenAll(Enumerable.Range(0, 12).Select(node => Task.Run(() => CatchUpAsync(Seeds.Create(node)), Token)));

        await TestTime.SpinUntilAsync(() => _budget.Used == 0, () => _time.Advance(TimeSpan.FromSeconds(5)));

        async Task CatchUpAsync(Random random)
        {
            for (int number = random.Next(1, 9); number <= 10; number++)
            {
                Call call = await AcquireAsync(number);
                if (number < 10 && random.Next(2) == 0) _payloads.Prefetch(Block(number + 1).Id, PayloadForm.Engine);
                await Task.Yield();
                Assert.InRange(_cache.ReservedBytes, 0, _budget.Capacity / 2);
                AssertIsCallOf(number, call);
                _payloads.Release(call);
            }
        }
    }

    [Fact]
    public async Task Node_that_executes_a_block_holds_no_memory_and_its_body_can_be_written_again()
    {
        using SlowClient client = new();
        using JsonRpcClient http = new(TimeProvider.System, handler: client);
        NodeRpc rpc = new(http, Node, new FakeTime(), Token);
        PayloadSender sender = new(_payloads, rpc, StoreAccess.Normal, new OwnWaitTimer(new FakeTime()), Token);

        Task<PayloadReply> reply = sender.SendAsync(Block(1).Id, PayloadForm.Engine, JsonValueKind.Object);
        HttpContent body = await client.Received.Task;
        await TestTime.SpinUntilAsync(() => _budget.Used == 0, () => _time.Advance(TimeSpan.FromSeconds(5)));

        Assert.Contains($"{Block(1).Hash}", await body.ReadAsStringAsync(Token));
        client.Executed.SetResult();
        Assert.Null((await reply).Error);
    }

    [Fact]
    public async Task Node_that_stops_reading_a_call_but_responds_to_probes_times_out_and_releases_its_memory()
    {
        FakeTime callTime = new();
        using StalledClient client = new();
        using JsonRpcClient http = new(TimeProvider.System, handler: client);
        NodeRpc rpc = new(http, Node, callTime, Token) { Attempt = new WriteAttempt(Retries: 5) };
        PayloadSender sender = new(_payloads, rpc, StoreAccess.Normal, new OwnWaitTimer(new FakeTime()), Token);

        Task<PayloadReply> reply = sender.SendAsync(Block(1).Id, PayloadForm.Engine, JsonValueKind.Object);
        while (await Task.WhenAny(reply, callTime.WhenArmedAsync(1, Token)) != reply) callTime.AdvanceToNext();

        Assert.Equal(NodeStatusCode.Timeout, (await reply).Error?.Status);
        Assert.InRange(callTime.Elapsed, TimeSpan.FromSeconds(15), TimeSpan.FromSeconds(25));
        await TestTime.SpinUntilAsync(() => _budget.Used == 0, () => _time.Advance(TimeSpan.FromSeconds(5)));
    }

    private static StoredBlock Block(int number) => Blocks[number - 1];

    private static void AssertIsCallOf(int number, Call call)
    {
        using JsonDocument json = JsonDocument.Parse(call.Bytes);
        Assert.Equal($"{Block(number).Hash}", json.RootElement.GetProperty("params")[0].GetProperty("blockHash").GetString());
    }

    private Task<Call> AcquireAsync(int number) =>
        _payloads.AcquireAsync(Block(number).Id, PayloadForm.Engine, StoreAccess.Normal, Token).AsTask();

    /// <summary>Responds to probes, but never reads a payload.</summary>
    private sealed class StalledClient : HttpMessageHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            await request.Content!.CopyToAsync(new Pipe().Writer.AsStream(), cancellationToken);
            return new HttpResponseMessage(HttpStatusCode.OK) { Content = new StringContent("""{"result":"0x1"}""") };
        }
    }

    /// <summary>Reads a request immediately, and responds when the test allows it.</summary>
    private sealed class SlowClient : HttpMessageHandler
    {
        public TaskCompletionSource<HttpContent> Received { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Executed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            await request.Content!.CopyToAsync(Stream.Null, cancellationToken);
            Received.SetResult(request.Content);
            await Executed.Task;
            return new HttpResponseMessage(HttpStatusCode.OK) { Content = new StringContent("""{"result":{}}""") };
        }
    }
}
