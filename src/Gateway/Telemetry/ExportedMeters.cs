using System.Diagnostics.Metrics;
using OpenTelemetry.Metrics;
using OpSync.Contracts.Nodes;

namespace OpSync.Gateway.Telemetry;

/// <summary>The exported meters, shared by Prometheus and OTLP.</summary>
internal static class ExportedMeters
{
    /// <summary>
    /// Cardinality limit per instrument, enough for all chains, limits or grain types. Excess series are aggregated under the
    /// label <c>otel.metric.overflow</c>. Memory for all series is allocated up front.
    /// </summary>
    public const int SeriesMax = 128;

    /// <summary>Cardinality limit for requests, which are labeled by route, method and status.</summary>
    public const int RequestSeriesMax = 1_024;

    /// <summary>
    /// Cardinality limit for per-node metrics: twice the node limit, because removed nodes count until the process exits.
    /// </summary>
    public const int NodeSeriesMax = 2 * INodeRegistryGrain.NodesMax;

    /// <summary>Cardinality limit for metrics with several series per chain, such as one for each source or token name.</summary>
    public const int ChainSeriesMax = 16 * SeriesMax;

    private const string Orleans = "Microsoft.Orleans";

    private static readonly string[] Names =
        ["OpSync.*", Orleans, "Microsoft.AspNetCore.Hosting", "Microsoft.AspNetCore.Server.Kestrel", "System.Runtime"];

    /// <summary>
    /// Orleans labels that identify a silo. The value changes on every restart, so their cardinality is unbounded.
    /// </summary>
    private static readonly string[] SiloLabels = ["silo", "Destination"];

    /// <summary>Subscribes a meter provider to the exported meters.</summary>
    public static MeterProviderBuilder AddExportedMeters(this MeterProviderBuilder builder)
    {
        BuildInfo.Register();
        return builder.AddMeter(Names).AddView(StreamOf);
    }

    private static MetricStreamConfiguration StreamOf(Instrument instrument) => new()
    {
        CardinalityLimit = instrument.Name switch
        {
            "http.server.request.duration" => RequestSeriesMax,
            FleetMetrics.IncidentsName => NodeSeriesMax,
            "opsync.source.counts" or "opsync.chain.nodes" or "opsync.chain.ranges.stalled" or "opsync.chain.new.blocks" =>
                ChainSeriesMax,
            string name when name.StartsWith(FleetMetrics.NodePrefix, StringComparison.Ordinal) => NodeSeriesMax,
            string name when name.StartsWith(TokenMetrics.Prefix, StringComparison.Ordinal) => ChainSeriesMax,
            _ => SeriesMax,
        },
        ExcludedTagKeys = instrument.Meter.Name == Orleans ? SiloLabels : null,
    };
}
