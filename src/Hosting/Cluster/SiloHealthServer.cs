using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Telemetry;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Hosting;

namespace OpSync.Hosting.Cluster;

/// <summary>What a silo without a gateway tells those who run it: probes and measures over HTTP, and over OTLP what an endpoint is
/// configured for.</summary>
internal static class SiloHealthServer
{
    /// <summary>Connections at a time: a few probes and collectors.</summary>
    private const int ConnectionsMax = 64;

    public static WebApplicationBuilder AddSiloHealthServer(this WebApplicationBuilder builder, ServiceConfig plan)
    {
        builder.Services.AddRoutingCore();
        builder.Services.AddSingleton<PrometheusScrape>();
        OtlpExport.AddTo(builder.Services, plan.OtlpEndpoint, ServiceConfig.Version);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxConcurrentConnections = ConnectionsMax;
            kestrel.Limits.MaxRequestBodySize = 0;
            kestrel.Listen(plan.HealthListen!);
        });
        return builder;
    }

    public static WebApplication UseSiloHealthServer(this WebApplication app)
    {
        // Made now, so that nothing measured from here on is missed.
        PrometheusScrape scrape = app.Services.GetRequiredService<PrometheusScrape>();
        SiloHealth health = app.Services.GetRequiredService<SiloHealth>();
        app.MapGet("/healthz", async () => HealthEndpoints.ToResult(await health.CheckAliveAsync()));
        app.MapGet("/readyz", async () => HealthEndpoints.ToResult(await health.CheckReadyAsync()));
        app.MapGet("/readyz/reads", async () => HealthEndpoints.ToResult(await health.CheckReadsAsync()));
        app.MapGet("/metrics", scrape.HandleAsync);
        return app;
    }
}
