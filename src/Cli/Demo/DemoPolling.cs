using System.Diagnostics;
using OpSync.Cli.Remote;

namespace OpSync.Cli.Demo;

/// <summary>Waits for the demo's service to reach a state.</summary>
internal static class DemoPolling
{
    public static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Polls a resource until it meets a condition, or until the timeout, and returns its last state.</summary>
    public static async Task<T> WaitAsync<T>(
        GatewayClient client, string path, Func<T, bool> condition, CancellationToken cancellationToken)
    {
        long started = Stopwatch.GetTimestamp();
        while (true)
        {
            T state = await client.GetAsync<T>(path, cancellationToken);
            if (condition(state) || Stopwatch.GetElapsedTime(started) > StepTimeout) return state;
            await Task.Delay(PollInterval, cancellationToken);
        }
    }
}
