using OpSync.Silo.Fetching;
using OpSync.Silo.Peers;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Hosting;

/// <summary>Returns the bytes that a module's cache holds of the memory budget.</summary>
internal delegate long CachedBytes();

/// <summary>Drains in-flight blocks at shutdown, so that they need not be fetched again.</summary>
/// <remarks>
/// <code>
/// 1. stop requesting heights below those already requested
/// 2. wait for the responses
/// 3. cancel all requests and report their outcomes to the grains
/// 4. wait until the ranges have promoted the received blocks
/// </code>
/// Steps 2 to 4 each have a timeout.
/// </remarks>
internal sealed class FetchDrainer(
    PeerLinks links, PeerRequestSender sender, Verifier verifier, FetchReporter reports, IByteBudget budget,
    IEnumerable<CachedBytes> caches, TimeProvider time)
{
    /// <summary>Maximum wait for responses at shutdown, including retries with another peer.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Draining ends when no request has been in flight for this long. This exceeds the 0.5 s cooldown that a range gives an
    /// unavailable peer, which may be its only peer.
    /// </summary>
    private static readonly TimeSpan DrainQuietPeriod = TimeSpan.FromMilliseconds(700);

    /// <summary>Maximum wait at shutdown for reports to be delivered.</summary>
    private static readonly TimeSpan StopWait = TimeSpan.FromSeconds(2);

    /// <summary>Maximum wait at shutdown for linked blocks to reach the store writer.</summary>
    private static readonly TimeSpan SettleMax = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Linked blocks are assumed to have reached the store writer once budget usage is unchanged for this long. This is slightly
    /// more than twice a range's reconcile delay.
    /// </summary>
    private static readonly TimeSpan SettledAfter = TimeSpan.FromMilliseconds(150);

    /// <summary>Interval for polling the in-flight requests and the budget usage.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>The budget usage without the caches of modules, which need no draining.</summary>
    private long FetchedBytes => budget.Used - caches.Sum(static bytes => bytes());

    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        links.Close();
        await DrainRequestsAsync(cancellationToken).ConfigureAwait(false);
        links.Stop();

        // Report the outcomes of the canceled requests to the grains.
        await WithinAsync(FlushReportsAsync(), StopWait, cancellationToken).ConfigureAwait(false);
        await SettleAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Waits for in-flight requests, including retries with another peer. Blocks below a missing one cannot be linked.
    /// </summary>
    private async Task DrainRequestsAsync(CancellationToken cancellationToken)
    {
        long started = time.GetTimestamp();
        long changedAt = started;
        (int Open, long Used) last = (sender.Open, FetchedBytes);
        while (last != (0, 0) && (last.Open > 0 || time.GetElapsedTime(changedAt) < DrainQuietPeriod)
            && time.GetElapsedTime(started) < DrainTimeout
            && !cancellationToken.IsCancellationRequested)
        {
            await Task.Delay(PollInterval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if ((sender.Open, FetchedBytes) is var now && now == last) continue;
            last = now;
            changedAt = time.GetTimestamp();
        }
    }

    private async Task FlushReportsAsync()
    {
        await sender.StopAsync().ConfigureAwait(false);
        await verifier.DrainAsync().ConfigureAwait(false);
        await reports.DrainAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Waits while ranges promote received blocks. Progress shows in the budget usage, which covers blocks in quarantine and in
    /// the store writer. Any blocks that remain cannot be linked.
    /// </summary>
    private async Task SettleAsync(CancellationToken cancellationToken)
    {
        long started = time.GetTimestamp();
        long changedAt = started;
        long used = FetchedBytes;
        while (used > 0 && time.GetElapsedTime(changedAt) < SettledAfter
            && time.GetElapsedTime(started) < SettleMax && !cancellationToken.IsCancellationRequested)
        {
            await Task.Delay(PollInterval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (FetchedBytes == used) continue;
            used = FetchedBytes;
            changedAt = time.GetTimestamp();
        }
    }

    private Task WithinAsync(Task work, TimeSpan max, CancellationToken cancellationToken) =>
        Task.WhenAny(work, Task.Delay(max, time, cancellationToken));
}
