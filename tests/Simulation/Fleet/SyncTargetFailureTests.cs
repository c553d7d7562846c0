using Microsoft.Extensions.Logging.Testing;
using OpSync.Contracts.Heads;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Heads.Tip;
using OpSync.SimulationKit;
using OpSync.TestKit;

namespace OpSync.Simulation.Fleet;

public sealed class SyncTargetFailureTests
{
    [Fact]
    public async Task Lasting_failure_to_read_the_heads_is_logged_once()
    {
        FakeTime time = new();
        FakeLogger<SyncTargetWatcher> log = new();
        int calls = 0;
        IHeadGrain heads = StubProxy.Of<IHeadGrain>((_, _) =>
        {
            Interlocked.Increment(ref calls);
            return Task.FromException<HeadsReport>(new IOException("The store is unavailable."));
        });
        using SyncTargetWatcher watcher = new(
            StubProxy.Of<IGrainFactory>((_, _) => heads), StubProxy.Of<INodeLinks>((_, _) => new TipBuffer()), time, log);

        _ = watcher.FindAsync(Scenario.ChainId).AsTask();
        await TestTime.SpinUntilAsync(() => Volatile.Read(ref calls) > 5, () => time.Advance(TimeSpan.FromSeconds(10)));

        FakeLogRecord entry = Assert.Single(log.Collector.GetSnapshot());
        Assert.Contains("fork choice or the store", entry.Message, StringComparison.Ordinal);
    }
}
