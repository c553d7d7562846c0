using System.Diagnostics.Metrics;
using OpenTelemetry.Metrics;
using OpSync.Contracts.Nodes;

namespace OpSync.Gateway.Telemetry;

/// <summary>The meters that leave this process, the same for Prometheus and for OTLP.</summary>
internal static class ExportedMeters
{
    /// <summary>Series kept of one instrument: more than there are chains, limits or grain types. What comes beyond is added up in one more,
    /// with the label <c>otel.metric.overflow</c>. Memory for all of them is taken at once.</summary>
    public const int SeriesMax = 128;

    /// <summary>The same for requests, which are told apart by route, method and status.</summary>
    public const int RequestSeriesMax = 1_024;

    /// <summary>The same for what is measured of each node: four times as many as there can be at a time, since removed ones
    /// count until the process ends.</summary>
    public const int NodeSeriesMax = 4 * INodeRegistryGrain.NodesMax;

    private const string Orleans = "Microsoft.Orleans";

    private static readonly string[] Names = ["OpSync.*", Orleans, "Microsoft.AspNetCore.Hosting", "Microsoft.AspNetCore.Server.Kestrel", "System.Runtime"];

    /// <summary>Labels of Orleans that name a silo. A silo has another name after each restart, so their values are without end.</summary>
    private static readonly string[] SiloLabels = ["silo", "Destination"];

    /// <summary>Has a provider listen to them.</summary>
    public static MeterProviderBuilder AddExportedMeters(this MeterProviderBuilder builder) => builder.AddMeter(Names).AddView(StreamOf);

    private static MetricStreamConfiguration StreamOf(Instrument instrument) => new()
    {
        CardinalityLimit = instrument.Name == "http.server.request.duration" ? RequestSeriesMax
            : instrument.Name.StartsWith(FleetMetrics.NodePrefix, StringComparison.Ordinal) ? NodeSeriesMax : SeriesMax,
        ExcludedTagKeys = instrument.Meter.Name == Orleans ? SiloLabels : null,
    };
}
