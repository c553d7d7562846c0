using OpSync.Contracts.Monitoring;

namespace OpSync.Gateway.Views;

/// <summary>Whether all is well, asked at most once a second however many callers want it.</summary>
internal sealed class HealthSummaryCache(IGrainFactory grains, GrainReportReader reports, TimeProvider time)
{
    /// <summary>Nobody waits for it longer: what else they asked for is there.</summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(5);

    private PerChainCache<HealthSummary?> Last => field ??= new(_ => QueryAsync(), time);

    /// <summary>The verdict; null where it cannot be asked, of which the log has the reason.</summary>
    public Task<HealthSummary?> FindAsync() => Last.GetAsync(0);

    private async Task<HealthSummary?> QueryAsync()
    {
        try
        {
            return await reports.QueryAsync<HealthSummary?>(
                "how all stands", async () => await grains.GetHealthMonitor().Evaluate().WaitAsync(QueryTimeout, time), static () => null);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }
}
