using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Monitoring;

namespace OpSync.Silo.Monitoring;

/// <summary>Has everything looked at all the time, whether anybody asks or not.</summary>
internal sealed class HealthMonitorService(IGrainFactory grains, TimeProvider time, ILogger<HealthMonitorService> log) : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Task.Delay(Period, time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);   // all begins
        await Loop.RunPeriodicAsync(
            Period, time, stop => grains.GetHealthMonitor().Evaluate().WaitAsync(stop),
            e => Log.DeliveryFailed(log, nameof(IHealthMonitorGrain), 1, e), stoppingToken).ConfigureAwait(false);
    }
}
