using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Telemetry;

/// <summary>Periodically refreshes chain metrics for export, because exporters read current values synchronously.</summary>
internal sealed class ChainMetricsCollector(
    GatewayMetrics gateway, GatewayChains chains, ChainViewCache views, TimeProvider time, ILogger<ChainMetricsCollector> log)
    : IHostedService, IDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stop = new();
    private Task _refreshing = Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _refreshing = RefreshAsync();
        return Task.CompletedTask;
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stop.CancelAsync();
        await _refreshing.WaitAsync(OtlpExport.ShutdownTimeout, time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose() => _stop.Dispose();

    /// <summary>
    /// Runs the refresh loop, with a final refresh at shutdown while the grains are still available, so that the last export is
    /// current.
    /// </summary>
    private async Task RefreshAsync()
    {
        using PeriodicTimer timer = new(Period, time);
        bool isRunning;
        do
        {
            isRunning = !_stop.IsCancellationRequested;
            try
            {
                await gateway.RefreshAsync(chains, views);
            }
            catch (Exception e)
            {
                // No failure may stop the refresh loop.
                if (isRunning || e is not OperationCanceledException) Log.FeedFailed(log, "the chains", null, null, e);
            }

            try
            {
                if (isRunning) await timer.WaitForNextTickAsync(_stop.Token);
            }
            catch (OperationCanceledException)
            {
                // The process is stopping; the final refresh follows.
            }
        }
        while (isRunning);
    }
}
