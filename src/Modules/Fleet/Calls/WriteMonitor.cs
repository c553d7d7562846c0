using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Calls;

/// <summary>Polls a node while a write is pending, and decides when to stop waiting for its response.</summary>
/// <remarks>It never resends, and never infers a response. The driver polls the node, and decides again.</remarks>
/// <param name="probe">Sends a cheap query, and returns its error or null.</param>
internal sealed class WriteMonitor(WriteAttempt attempt, TimeProvider time, Func<Task<NodeRpcResponse?>> probe)
{
    /// <summary>Number of consecutive failed probes after which the node is considered unavailable.</summary>
    private const int MissedProbesMax = 2;

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(5);

    /// <summary>Returns true if the node shows the write's effect. Null if it never does.</summary>
    public Func<Task<bool>>? HasTakenEffect { get; init; }

    /// <summary>Returns true if the node has stopped reading the call.</summary>
    public Func<bool>? IsUploadStalled { get; init; }

    /// <summary>Returns null once the call has completed, or the error with which the caller must abandon it.</summary>
    public async Task<NodeRpcResponse?> WaitAsync(Task call)
    {
        long began = time.GetTimestamp();
        TimeSpan waited = TimeSpan.Zero;   // a timer can fire just before the clock shows its interval
        int missedProbes = 0;
        while (missedProbes < MissedProbesMax && IsUploadStalled?.Invoke() != true)
        {
            if (missedProbes == 0)
            {
                TimeSpan interval = NextInterval(waited);
                await call.WaitAsync(interval, time, CancellationToken.None)
                    .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
                waited = TimeSpan.FromTicks(Math.Max((waited + interval).Ticks, time.GetElapsedTime(began).Ticks));
            }

            if (call.IsCompleted) return null;
            NodeRpcResponse? failure = await probe();
            missedProbes = failure?.Status is NodeStatusCode.Timeout or NodeStatusCode.Unreachable ? missedProbes + 1 : 0;
            if (missedProbes == 0 && await IsOverdueAsync(waited) && !call.IsCompleted)
            {
                return new NodeRpcResponse(NodeStatusCode.Timeout) { IsUnanswered = true };
            }
        }

        return call.IsCompleted ? null : new NodeRpcResponse(NodeStatusCode.Timeout);
    }

    /// <summary>Shortens the last interval, so that the call ends at its timeout.</summary>
    private TimeSpan NextInterval(TimeSpan waited) =>
        TimeSpan.FromTicks(Math.Clamp((attempt.Timeout - waited).Ticks, 0, ProbeInterval.Ticks));

    private async Task<bool> IsOverdueAsync(TimeSpan waited) =>
        waited >= attempt.Timeout || (waited >= attempt.EffectDelay && HasTakenEffect is not null && await HasTakenEffect());
}
