using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;

namespace OpSync.Gateway.Hosting;

/// <summary>Reports this gateway to the health monitor periodically, so that every gateway's status lists all of them.</summary>
internal sealed class GatewayReporter(LocalGateway local, IGrainFactory grains, TimeProvider time, ILogger<GatewayReporter> log)
    : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Loop.RunPeriodicAsync(
        GatewayReport.Period, time, ReportAsync, e => Log.PartFailed(log, nameof(GatewayReporter), e), stoppingToken);

    private async Task ReportAsync(CancellationToken stop)
    {
        if (local.Describe() is not { } self) return;
        try
        {
            // A call to a lost silo must not delay the next report until Orleans' timeout.
            await grains.GetHealthMonitor().ReportGateway(self).WaitAsync(GatewayReport.Period, time, stop);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e) || e is ArgumentException)
        {
            // The outage monitor reports the cause. Orleans throws an ArgumentException while no known silo has the grain type.
        }
    }
}
