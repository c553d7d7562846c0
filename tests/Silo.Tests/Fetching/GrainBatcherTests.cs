using Microsoft.Extensions.Logging.Testing;
using OpSync.Silo.Fetching;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>Undeliverable reports are dropped with a warning and block nothing.</summary>
public sealed class GrainBatcherTests
{
    private readonly FakeTime _time = new();
    private readonly FakeLogger _log = new();

    [Fact]
    public async Task Repeatedly_failing_batch_is_counted_as_dropped_and_the_next_one_is_sent()
    {
        List<int> arrived = [];
        GrainBatcher<string, int> batcher = new(
            (_, items, _) => items[0] == 1 ? throw new TimeoutException() : Arrive(arrived, items), _time, _log);
        batcher.Post("grain", 1);
        await DrainAsync(batcher);
        batcher.Post("grain", 2);
        await DrainAsync(batcher);

        Assert.Equal(1, batcher.Dropped);
        Assert.Equal([2], arrived);
        Assert.Single(_log.Messages(), w => w.Contains("Dropped 1 Int32 messages", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Full_queue_drops_new_items_and_warns_once_a_minute()
    {
        TaskCompletionSource gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
        List<int> arrived = [];
        GrainBatcher<string, int> batcher = new(
            async (_, items, _) =>
            {
                await gate.Task;
                arrived.AddRange(items);
            },
            _time, _log);
        const int More = GrainBatcher<string, int>.LaneMax + GrainBatcher<string, int>.BatchMax + 7;
        for (int i = 0; i < More; i++) batcher.Post("grain", i);
        Assert.InRange(batcher.Dropped, 7, 7 + GrainBatcher<string, int>.BatchMax);
        Assert.Single(_log.Messages());

        _time.Advance(TimeSpan.FromMinutes(1));
        const int Again = GrainBatcher<string, int>.BatchMax + 1;   // one batch may have left the queue in the meantime
        for (int i = 0; i < Again; i++) batcher.Post("grain", 0);
        Assert.Equal(2, _log.Collector.Count);

        gate.SetResult();
        await DrainAsync(batcher);
        Assert.Equal(More + Again, arrived.Count + batcher.Dropped);
    }

    private static Task Arrive(List<int> arrived, int[] items)
    {
        arrived.AddRange(items);
        return Task.CompletedTask;
    }

    private async Task DrainAsync(GrainBatcher<string, int> batcher)
    {
        Task drained = batcher.DrainAsync();
        await TestTime.SpinUntilAsync(() => drained.IsCompleted, () => _time.Advance(TimeSpan.FromMilliseconds(50)));
    }
}
