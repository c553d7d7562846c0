using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Notifications;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;

namespace OpSync.Modules.Health;

/// <summary>Evaluates the health rules, tracks incidents, sends alerts, and keeps a week of history.</summary>
public static class HealthModule
{
    public static void AddHealth(this SiloComposition silo)
    {
        IServiceCollection services = silo.Services;
        services.AddSingleton(s => new WebhookNotifier(
            silo.Settings.Webhooks, silo.Headers, s.GetRequiredService<TimeProvider>(),
            s.GetRequiredService<ILogger<WebhookNotifier>>(), s.GetRequiredService<OutboundHttpHandler>()));
        services.AddSingleton<IIncidentNotifier>(static s => s.GetRequiredService<WebhookNotifier>());
        if (silo.Settings.Database is not null)
        {
            services.AddSingleton<ClusterStatusService>();
            services.AddSingleton<IClusterStatus>(static s => s.GetRequiredService<ClusterStatusService>());
            silo.BeforeSwarm.AddHostedService(static s => s.GetRequiredService<ClusterStatusService>());
        }

        if (silo.Settings is { Cluster: not null, Database: { } database })
            silo.BeforeGrains.AddHostedService(s => ActivatorUtilities.CreateInstance<DatabaseClockPoller>(s, database));
        silo.BeforeGrains.AddHostedService(static s => s.GetRequiredService<WebhookNotifier>());
        silo.Last.AddHostedService<HealthMonitorService>();
    }
}
