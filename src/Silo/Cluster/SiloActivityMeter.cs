using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Monitoring;
using OpSync.Grains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Peers;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Cluster;

/// <summary>Measures this silo's backfill work, from memory. Other silos read it with their probes.</summary>
internal sealed class SiloActivityMeter(
    WindowShares shares, PeerLinks links, PeerRequestSender requests, FetchReporter fetches, TimeProvider time,
    ILogger<SiloActivityMeter> log) : BackgroundService
{
    private readonly Lock _lock = new();
    private readonly DownloadRateWindow _rates = new();

    /// <summary>Returns the work at this moment. The last periodic sample may predate the start of a download.</summary>
    public SiloActivity Measure()
    {
        SiloActivity activity = new(shares.CountClaims(time.GetElapsedTime(0)), links.CountConnected());
        return AddSample() is var (blocks, bytes)
            ? activity with { BlocksPerSecond = Math.Round(blocks, 1), BytesPerSecond = Math.Round(bytes) }
            : activity;
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Loop.RunPeriodicAsync(
        ClusterMonitor.Period, time, SampleAsync, e => SharedLog.Failed(log, nameof(SiloActivityMeter), e), stoppingToken);

    private Task SampleAsync(CancellationToken stop)
    {
        AddSample();
        return Task.CompletedTask;
    }

    private (double Blocks, double Bytes)? AddSample()
    {
        lock (_lock) return _rates.Add(time.GetElapsedTime(0), fetches.BlocksReceived, fetches.BytesReceived, requests.Open > 0);
    }
}
