using OpSync.Contracts.Monitoring;
using OpSync.Gateway.Hosting;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Views;

/// <summary>Caches the health status, refreshing it at most once per second.</summary>
internal sealed class HealthSummaryCache(
    IGrainFactory grains, GrainReportReader reports, Outages outages, TimeProvider time, LocalGateway? local = null)
{
    /// <summary>Timeout for the health status, so that it does not delay the rest of a response.</summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(5);

    private PerChainCache<HealthSummary?> Last => field ??= new(_ => QueryAsync(), time);

    /// <summary>Returns the health status, or null if it is unavailable. The log has the cause.</summary>
    public Task<HealthSummary?> FindAsync() => Last.GetAsync(0);

    private Task<HealthSummary?> QueryAsync() => reports.QueryAsync<HealthSummary?>(
        "health monitor", async () => AddLocalGateway(await grains.GetHealthMonitor().Evaluate().WaitAsync(QueryTimeout, time)),
        DescribeOutage, catchesTimeout: true);

    /// <summary>A health monitor that has just started lists no gateway until each one has had the time to report.</summary>
    private HealthSummary AddLocalGateway(HealthSummary health) => health.Gateways is null && local?.Describe() is { } self
        ? health with { Gateways = [self], OtherGatewaysUnknown = true }
        : health;

    /// <summary>A health monitor that ends during a database outage cannot restart, so the gateway reports the outage.</summary>
    private HealthSummary? DescribeOutage() =>
        outages.Current is { What: UnavailableComponent.Database, IsConfirmed: true } outage
            ? Substitute(Conditions.DatabaseUnavailable, outage.Text, outage.Since)
            : null;

    /// <summary>Returns a status that stands in for that of the health monitor. Its only incident has the ID 0.</summary>
    public static HealthSummary Substitute(Condition condition, string cause, DateTimeOffset since)
    {
        Incident incident = new()
        {
            Id = 0,
            Code = condition.Code,
            Level = Severity.Critical,
            Text = $"{cause} Other problems are unknown meanwhile.",
            Advice = condition.Advice,
            Began = since,
        };
        return new HealthSummary { Count = 1, Troubles = [incident] };
    }
}
