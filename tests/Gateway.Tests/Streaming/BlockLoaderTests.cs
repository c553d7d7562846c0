using OpSync.Gateway.Payloads;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Telemetry;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Streaming;

/// <summary>Single-block reads reserve memory before loading the block.</summary>
public sealed class BlockLoaderTests : IDisposable
{
    private readonly CallerMetrics _metrics = new();
    private readonly CallerBudget _budget = new(4 << 20, 2 << 20);
    private readonly FakeTime _time = new();
    private readonly BlockLoader _loads;

    public BlockLoaderTests() => _loads = new BlockLoader(
        new GatewaySettings { Chains = [], Limits = new GatewayLimits { BlockLoadsMax = 3, CallerBlockLoadsMax = 2 } },
        _budget, _metrics, _time);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _metrics.Dispose();

    [Fact]
    public async Task Reads_of_one_caller_stay_within_its_slots_and_budget_and_another_caller_is_served()
    {
        TaskCompletionSource store = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int reading = 0;
        async Task<ServedBlock?> ReadAsync()
        {
            Interlocked.Increment(ref reading);
            await store.Task;
            return Block(1_000);
        }

        Task<BlockLoader.Loaded?>[] many =
            [.. Enumerable.Range(0, 40).Select(_ => _loads.LoadAsync(new Caller(1), BlockFormat.Wire, ReadAsync, Token))];
        Assert.Equal((2, 2L << 20), (reading, _budget.Used));

        using (BlockLoader.Loaded? other = await _loads.LoadAsync(
            new Caller(2), BlockFormat.Wire, () => Task.FromResult<ServedBlock?>(Block(1_000)), Token))
            Assert.NotNull(other!.Block);
        store.SetResult();
        foreach (Task<BlockLoader.Loaded?> one in many) (await one)!.Dispose();
        Assert.Equal((40, 0L), (reading, _budget.Used));
        Assert.InRange(_budget.Peak, 1, (2 << 20) + (256 << 10));
    }

    [Fact]
    public async Task Block_larger_than_its_reservation_is_dropped_and_read_again_once_memory_is_available()
    {
        Assert.True(_budget.TryTake(new Caller(1), 1 << 20));
        int reads = 0;
        Task<BlockLoader.Loaded?> loading = _loads.LoadAsync(
            new Caller(1), BlockFormat.Wire, () => Task.FromResult<ServedBlock?>(Block(reads++ < 2 ? 600_000 : 0)), Token);
        Assert.Equal((1, false, 1L << 20), (reads, loading.IsCompleted, _budget.Used));   // it holds nothing while it waits

        _budget.Return(new Caller(1), 1 << 20);
        using (BlockLoader.Loaded? loaded = await loading)
            Assert.Equal((2, 600_000, 1_200_000L), (reads, loaded!.Block!.Wire.Length, _budget.Used));
        Assert.Equal(0, _budget.Used);
    }

    [Fact]
    public async Task Reservation_is_released_for_a_missing_block_and_on_a_store_failure()
    {
        using (BlockLoader.Loaded? nothing = await _loads.LoadAsync(
            new Caller(1), BlockFormat.Json, () => Task.FromResult<ServedBlock?>(null), Token))
            Assert.Null(nothing!.Block);
        await Assert.ThrowsAsync<IOException>(
            () => _loads.LoadAsync(new Caller(1), BlockFormat.Json, () => throw new IOException("the disk"), Token));
        Assert.Equal(0, _budget.Used);
    }

    [Fact]
    public async Task Read_queued_behind_an_unresponsive_store_times_out()
    {
        TaskCompletionSource<ServedBlock?> never = new();
        Task<BlockLoader.Loaded?>[] stuck =
            [.. Enumerable.Range(0, 2).Select(_ => _loads.LoadAsync(new Caller(1), BlockFormat.Ssz, () => never.Task, Token))];
        Task<BlockLoader.Loaded?> third = _loads.LoadAsync(new Caller(1), BlockFormat.Ssz, () => never.Task, Token);
        _time.Advance(new GatewayLimits().RequestTimeout);
        Assert.Null(await third);
        never.SetResult(null);
        foreach (Task<BlockLoader.Loaded?> one in stuck) (await one)!.Dispose();
        Assert.Equal(0, _budget.Used);
    }

    private static ServedBlock Block(int size) => new(TestChain.Right.IdAt(1), default, 0, new byte[size], null);
}
