using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace OpSync.Gateway.Telemetry;

/// <summary>
/// Exports this process's metrics and traces to an OTLP endpoint. Starts before and stops after all other services, so that the
/// outcome of in-flight work is captured.
/// </summary>
internal sealed class OtlpExport(Uri endpoint, string version, ILogger<OtlpExport> log) : IHostedLifecycleService, IDisposable
{
    /// <summary>Timeout for the final export.</summary>
    public static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Makes Orleans propagate the trace context to other processes. Orleans' own spans, one per grain call, are not exported.
    /// </summary>
    private readonly ActivityListener _calls = new()
    {
        ShouldListenTo = static source => source.Name == "Microsoft.Orleans.Application",
        Sample = static (ref ActivityCreationOptions<ActivityContext> call) =>
            call.Parent == default ? ActivitySamplingResult.None : ActivitySamplingResult.PropagationData,
    };

    private MeterProvider? _metrics;
    private TracerProvider? _traces;

    /// <summary>Registers the exporter if an endpoint is configured.</summary>
    public static void AddTo(IServiceCollection services, Uri? endpoint, string version)
    {
        if (endpoint is not null)
            services.AddHostedService(s => new OtlpExport(endpoint, version, s.GetRequiredService<ILogger<OtlpExport>>()));
    }

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        ResourceBuilder resource = ResourceBuilder.CreateDefault().AddService("opsync", serviceVersion: version);
        _metrics = Sdk.CreateMeterProviderBuilder().SetResourceBuilder(resource)
            .AddExportedMeters().AddOtlpExporter(Configure).Build();
        _traces = Sdk.CreateTracerProviderBuilder().SetResourceBuilder(resource)
            .AddSource("OpSync.*", "Microsoft.AspNetCore").AddOtlpExporter(Configure).Build();
        ActivitySource.AddActivityListener(_calls);
        // Other parts of the URL may be secret.
        Log.Exporting(log, endpoint.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped));
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Flushes metrics and traces in parallel, with a timeout, so that a hung collector does not delay shutdown.
    /// </summary>
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        MeterProvider? metrics = _metrics;
        TracerProvider? traces = _traces;
        _metrics = null;
        _traces = null;
        try
        {
            await Task.WhenAll(
                Task.Run(() => metrics?.Dispose(), CancellationToken.None),
                Task.Run(() => traces?.Dispose(), CancellationToken.None))
                .WaitAsync(ShutdownTimeout, cancellationToken);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            Log.ExportCutShort(log);
        }
    }

    public void Dispose()
    {
        _calls.Dispose();
        _metrics?.Dispose();
        _traces?.Dispose();
    }

    private void Configure(OtlpExporterOptions options)
    {
        options.Endpoint = endpoint;
        options.Protocol = OtlpExportProtocol.Grpc;
        options.TimeoutMilliseconds = 2_000;   // per export
    }
}
