using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using OpenTelemetry;
using OpenTelemetry.Metrics;

namespace OpSync.Gateway.Telemetry;

/// <summary>Collects this process's metrics from construction onward and serves Prometheus scrapes.</summary>
internal sealed class PrometheusScrape : IDisposable
{
    private readonly MeterProvider _metrics;
    private readonly RequestDelegate _handler;

    public PrometheusScrape(IServiceProvider services)
    {
        _metrics = Sdk.CreateMeterProviderBuilder().AddExportedMeters()
            .AddPrometheusExporter(static options =>
            {
                // Both would add names and labels that no dashboard expects.
                options.ScopeInfoEnabled = false;
                options.TargetInfoEnabled = false;

                // A cached response would contain chain metrics from before the refresh.
                options.ScrapeResponseCacheDurationMilliseconds = 0;
            }).Build();
        _handler = new ApplicationBuilder(services)
            .UseOpenTelemetryPrometheusScrapingEndpoint(
                _metrics, static _ => true, path: null, configureBranchedPipeline: null, optionsName: null).Build();
    }

    public Task HandleAsync(HttpContext context)
    {
        // Always use text format 0.0.4. OpenMetrics formats histogram bounds differently, so each bucket would become a new
        // series.
        context.Request.Headers.Accept = default;
        return _handler(context);
    }

    public void Dispose() => _metrics.Dispose();
}
