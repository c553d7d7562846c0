using OpSync.Contracts.Monitoring;

namespace OpSync.Gateway.Views;

/// <summary>Caches the health status, refreshing it at most once per second.</summary>
internal sealed class HealthSummaryCache(IGrainFactory grains, GrainReportReader reports, TimeProvider time)
{
    /// <summary>Timeout for the health status, so that it does not delay the rest of a response.</summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(5);

    private PerChainCache<HealthSummary?> Last => field ??= new(_ => QueryAsync(), time);

    /// <summary>Returns the health status, or null if it is unavailable. The log has the cause.</summary>
    public Task<HealthSummary?> FindAsync() => Last.GetAsync(0);

    private Task<HealthSummary?> QueryAsync() => reports.QueryAsync<HealthSummary?>(
        "health monitor", async () => await grains.GetHealthMonitor().Evaluate().WaitAsync(QueryTimeout, time),
        static () => null, catchesTimeout: true);
}
