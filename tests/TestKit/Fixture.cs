using Xunit;

namespace OpSync.TestKit;

/// <summary>Base class of all fixtures that tests share. Fails with its name if its start or disposal hangs.</summary>
/// <remarks>
/// No test is running while a fixture starts or stops, so the test platform's hang detection could name none. A constructor has
/// no timeout, so do all work that can wait in <see cref="StartAsync"/>.
/// </remarks>
public abstract class Fixture : IAsyncLifetime
{
    /// <summary>The clock of the timeout.</summary>
    protected virtual TimeProvider Time => TimeProvider.System;

    /// <inheritdoc/>
    public ValueTask InitializeAsync() => RunAsync(StartAsync, "start");

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => RunAsync(StopAsync, "stop");

    /// <summary>Runs before the first test that uses the fixture.</summary>
    protected virtual ValueTask StartAsync() => ValueTask.CompletedTask;

    /// <summary>Runs after the last test, also if the start failed.</summary>
    protected abstract ValueTask StopAsync();

    private async ValueTask RunAsync(Func<ValueTask> step, string verb)
    {
        // The step runs on another thread, so that the timeout also covers a step that blocks.
        Task running = Task.Run(() => step().AsTask());
        await running.WaitAsync(TestTime.Hang, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompleted)
            throw new TimeoutException($"The fixture {GetType().FullName} did not {verb} within {TestTime.Hang}.");

        await running;
    }
}
