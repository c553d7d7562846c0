using System.Diagnostics.Metrics;
using Microsoft.Extensions.Hosting;
using OpSync.Contracts.Storing;
using OpSync.Silo.Fetching;
using OpSync.Silo.Serving;
using OpSync.Silo.Storing;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Hosting;

/// <summary>Observable metrics of a silo, under the meter <c>OpSync.Silo</c>.</summary>
internal sealed class SiloMetrics : IHostedService, IDisposable
{
    private readonly Meter _meter = new("OpSync.Silo");

    public SiloMetrics(IByteBudget budget, StoreWriterStats writer, ServeProtocol serve, FetchReporter reports,
        StoreMonitor stores)
    {
        _meter.CreateObservableGauge(
            "opsync.silo.budget.used", () => budget.Used, "By",
            "Payloads in memory: read, in quarantine, or waiting for the store.");
        _meter.CreateObservableGauge(
            "opsync.silo.budget.capacity", () => budget.Capacity, "By", "Memory budget for payloads.");
        _meter.CreateObservableCounter(
            "opsync.silo.store.commits", () => writer.Commits, "{commit}", "Commits of the store writer.");
        _meter.CreateObservableCounter(
            "opsync.silo.store.blocks", () => writer.Blocks, "{block}", "Blocks that the store writer made durable.");
        _meter.CreateObservableCounter("opsync.silo.served", () => serve.Served, "{block}", "Blocks sent to peers.");
        _meter.CreateObservableCounter(
            "opsync.silo.refused", () => serve.Refused, "{request}", "Peer requests that got an error response.");
        _meter.CreateObservableCounter(
            "opsync.silo.reports.dropped", () => reports.Dropped, "{report}",
            "Request outcomes that were not delivered to their range or peer grain.");
        Gauge("opsync.silo.store.size", "By", "Size of the payloads in a chain's store.", static r => r.Bytes);
        Gauge("opsync.silo.store.free", "By", "Free space in a chain's store.", static r => r.Free);
        Gauge(
            "opsync.silo.store.days", "d", "Days until the disk is full at the current growth rate; absent if it is not filling.",
            static r => r.DaysLeft);

        void Gauge(string name, string unit, string text, Func<StoreReport, double?> value) => _meter.CreateObservableGauge(
            name,
            () => from report in stores.Reports
                  let known = value(report.Value)
                  where known is not null
                  select new Measurement<double>(known.Value, new("chain", (long)report.Key), new("chain_id", (long)report.Key)),
            unit, text);
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _meter.Dispose();
}
