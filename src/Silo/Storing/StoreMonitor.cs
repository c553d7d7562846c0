using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.Storing;
using OpSync.Grains;
using OpSync.Silo.Chains;

namespace OpSync.Silo.Storing;

/// <summary>Runs store maintenance for each of this silo's chains every minute, and caches the reports.</summary>
internal sealed class StoreMonitor(ChainRegistry chains, IGrainFactory grains, TimeProvider time, ILogger<StoreMonitor> log)
    : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<ulong, StoreReport> _reports = new();

    /// <summary>The last report of each chain.</summary>
    public IReadOnlyDictionary<ulong, StoreReport> Reports => _reports;

    /// <summary>Runs one loop per chain, so that a slow or broken store does not delay the others.</summary>
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(chains.ChainIds.Select(
        chain => Loop.RunPeriodicAsync(
            Period, time, stop => CheckAsync(chain, stop), e => SharedLog.DeliveryFailed(log, nameof(IPrunerGrain), 1, e),
            stoppingToken)));

    private async Task CheckAsync(ulong chain, CancellationToken stop)
    {
        StoreReport report = await grains.GetPruner(chain).Reconcile().WaitAsync(stop).ConfigureAwait(false);
        bool wasFull = _reports.GetValueOrDefault(chain)?.Problem is not null;
        _reports[chain] = report;
        if (report.Problem is { } problem && !wasFull) Log.StoreFull(log, problem);
        await grains.GetReceiptPrefetch(chain).Poke().WaitAsync(stop).ConfigureAwait(false);   // its silo may have died
    }
}
