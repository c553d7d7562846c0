using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Monitoring;
using OpSync.Grains;
using OpSync.Silo.Cluster;

namespace OpSync.Modules.Health.Monitoring;

/// <summary>Triggers the health evaluation periodically, whether or not its result is queried.</summary>
/// <remarks>An evaluation polls every chain and node, so only the grain's silo triggers it. Others keep it active.</remarks>
internal sealed class HealthMonitorService(
    IGrainFactory grains, ClusterMonitor cluster, LocalActivations activations, TimeProvider time,
    ILogger<HealthMonitorService> log) : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    private long? _evaluatedAt;
    private long? _wokenAt;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // Wait for startup.
        await Task.Delay(Period, time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Loop.RunPeriodicAsync(
            ClusterMonitor.Period, time, EvaluateIfDueAsync,
            e => SharedLog.DeliveryFailed(log, nameof(IHealthMonitorGrain), 1, e), stoppingToken).ConfigureAwait(false);
    }

    /// <summary>Evaluates on every tick while a probe fails, so that the webhook reports that immediately.</summary>
    private Task EvaluateIfDueAsync(CancellationToken stop)
    {
        IHealthMonitorGrain monitor = grains.GetHealthMonitor();
        bool isElsewhere = cluster.Current.Others.Count > 0 && activations.Find(monitor) is null;
        if (cluster.Current.HasMissedProbe || (!isElsewhere && IsDue(_evaluatedAt)))
        {
            _evaluatedAt = time.GetTimestamp();
            return monitor.Evaluate().WaitAsync(stop);
        }

        if (!isElsewhere || !IsDue(_wokenAt)) return Task.CompletedTask;
        _wokenAt = time.GetTimestamp();
        return monitor.GetIncidents().WaitAsync(stop);
    }

    private bool IsDue(long? last) => last is not { } at || time.GetElapsedTime(at) > Period - (ClusterMonitor.Period / 2);
}
