using System.Diagnostics.Metrics;

namespace OpSync.Gateway.Telemetry;

/// <summary>
/// Exports two .NET thread pool metrics under their legacy Prometheus counter names. .NET reports them as gauges, which are
/// exported as well.
/// </summary>
internal sealed class ThreadPoolCounters : IDisposable
{
    /// <summary>Not part of the shared exported meters, because the OTLP names never changed.</summary>
    public const string MeterName = "ThreadPoolCounters";

    private readonly Meter _meter = new(MeterName);

    public ThreadPoolCounters()
    {
        _meter.CreateObservableCounter(
            "dotnet.thread_pool.queue.length", static () => ThreadPool.PendingWorkItemCount,
            "{work_item}", "Legacy alias of dotnet_thread_pool_queue_length.");
        _meter.CreateObservableCounter(
            "dotnet.thread_pool.thread.count", static () => (long)ThreadPool.ThreadCount,
            "{thread}", "Legacy alias of dotnet_thread_pool_thread_count.");
    }

    public void Dispose() => _meter.Dispose();
}
