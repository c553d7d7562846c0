using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Monitoring;
using OpSync.Grains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Peers;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Cluster;

/// <summary>Measures this silo's backfill work every second, from memory. Other silos read it with their probes.</summary>
internal sealed class SiloActivityMeter(
    WindowShares shares, PeerLinks links, FetchReporter fetches, TimeProvider time, ILogger<SiloActivityMeter> log)
    : BackgroundService
{
    private readonly DownloadRateWindow _rates = new();
    private volatile SiloActivity? _current;

    /// <summary>Null before the first measurement, and outside a cluster.</summary>
    public SiloActivity? Current => _current;

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Loop.RunPeriodicAsync(
        ClusterMonitor.Period, time, MeasureAsync, e => SharedLog.Failed(log, nameof(SiloActivityMeter), e), stoppingToken);

    private Task MeasureAsync(CancellationToken stop)
    {
        TimeSpan now = time.GetElapsedTime(0);
        if (_rates.Add(now, fetches.BlocksReceived, fetches.BytesReceived) is var (blocks, bytes))
        {
            _current = new SiloActivity(
                shares.CountClaims(now), links.CountConnected(), Math.Round(blocks, 1), Math.Round(bytes));
        }

        return Task.CompletedTask;
    }
}
