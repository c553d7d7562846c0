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
            "opsync.silo.budget.capacity", () => budget.Capacity, "By", "Most bytes of payloads in memory.");
        _meter.CreateObservableCounter(
            "opsync.silo.store.commits", () => writer.Commits, "{commit}", "Commits of the store writer.");
        _meter.CreateObservableCounter(
            "opsync.silo.store.blocks", () => writer.Blocks, "{block}", "Blocks that the store writer made durable.");
        _meter.CreateObservableCounter("opsync.silo.served", () => serve.Served, "{block}", "Blocks sent to peers.");
        _meter.CreateObservableCounter(
            "opsync.silo.refused", () => serve.Refused, "{request}", "Requests of peers answered with an error code.");
        _meter.CreateObservableCounter(
            "opsync.silo.reports.dropped", () => reports.Dropped, "{report}",
            "Outcomes of requests that never reached their range or peer.");
        Gauge("opsync.silo.store.size", "By", "Payloads that a chain's store holds.", static r => r.Bytes);
        Gauge("opsync.silo.store.free", "By", "What a chain's store can still take.", static r => r.Free);
        Gauge("opsync.silo.store.days", "d", "Days until the disk is full at the chain's pace; absent if it never is.",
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
