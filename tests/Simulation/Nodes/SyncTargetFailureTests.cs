using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Heads;
using OpSync.Grains.Nodes;
using OpSync.SimulationKit;
using OpSync.Sync.Nodes;
using OpSync.TestKit;

namespace OpSync.Simulation.Nodes;

public sealed class SyncTargetFailureTests
{
    [Fact]
    public async Task Lasting_failure_to_read_the_heads_is_logged_once()
    {
        FakeTime time = new();
        Recorder log = new();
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

        Assert.Contains("fork choice or the store", Assert.Single(log.Lines), StringComparison.Ordinal);
    }

    private sealed class Recorder : ILogger<SyncTargetWatcher>
    {
        public ConcurrentQueue<string> Lines { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue(formatter(state, exception));
    }
}
