using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Telemetry;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Hosting;

namespace OpSync.Hosting.Cluster;

/// <summary>
/// Serves health probes and metrics over HTTP for a silo without a gateway, and exports over OTLP if an endpoint is configured.
/// </summary>
internal static class SiloHealthServer
{
    /// <summary>Maximum concurrent connections, enough for a few probes and collectors.</summary>
    private const int ConnectionsMax = 64;

    public static WebApplicationBuilder AddSiloHealthServer(this WebApplicationBuilder builder, ServiceConfig config)
    {
        builder.Services.AddSingleton<PrometheusScrape>();
        OtlpExport.AddTo(builder.Services, config.OtlpEndpoint, ServiceConfig.Version);
        Listen(builder, config);
        return builder;
    }

    public static WebApplication UseSiloHealthServer(this WebApplication app)
    {
        PrometheusScrape scrape = app.Services.GetRequiredService<PrometheusScrape>();
        SiloHealth health = app.Services.GetRequiredService<SiloHealth>();
        app.MapGet("/healthz", async () => HealthEndpoints.ToResult(await health.CheckAliveAsync()));
        app.MapGet("/readyz", async () => HealthEndpoints.ToResult(await health.CheckReadyAsync()));
        app.MapGet("/readyz/reads", async () => HealthEndpoints.ToResult(await health.CheckReadsAsync()));
        app.MapGet("/metrics", scrape.HandleAsync);
        return app;
    }

    /// <summary>Creates a server for a silo that cannot start yet. Liveness passes, because a restart would not help.</summary>
    public static WebApplication CreateUnready(ServiceConfig config, string reason)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton<IHostLifetime, CommandLifetime>();
        Listen(builder, config);
        WebApplication app = builder.Build();
        app.MapGet("/healthz", static () => HealthEndpoints.ToResult([]));
        app.MapGet("/readyz", () => HealthEndpoints.ToResult([reason]));
        app.MapGet("/readyz/reads", () => HealthEndpoints.ToResult([reason]));
        return app;
    }

    private static void Listen(WebApplicationBuilder builder, ServiceConfig config)
    {
        builder.Services.AddRoutingCore();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxConcurrentConnections = ConnectionsMax;
            kestrel.Limits.MaxRequestBodySize = 0;
            kestrel.Listen(config.HealthListen!);
        });
    }
}
