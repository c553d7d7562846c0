using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Monitoring;

namespace OpSync.Silo.Monitoring;

/// <summary>Triggers the health evaluation periodically, whether or not its result is queried.</summary>
internal sealed class HealthMonitorService(IGrainFactory grains, TimeProvider time, ILogger<HealthMonitorService> log)
    : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // Wait for startup.
        await Task.Delay(Period, time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Loop.RunPeriodicAsync(
            Period, time, stop => grains.GetHealthMonitor().Evaluate().WaitAsync(stop),
            e => Log.DeliveryFailed(log, nameof(IHealthMonitorGrain), 1, e), stoppingToken).ConfigureAwait(false);
    }
}
