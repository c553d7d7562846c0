using System.Diagnostics.Metrics;
using Microsoft.Extensions.Options;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Listing;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Telemetry;

/// <summary>Metrics by token name. A name that is no longer configured has no series, which bounds the labels.</summary>
internal sealed class TokenMetrics : IDisposable
{
    public const string Prefix = "opsync.token.";

    private const string Label = "token";

    private readonly Meter _meter = new("OpSync.Gateway");
    private readonly IOptionsMonitor<GatewaySettings> _settings;
    private readonly TokenUsage _usage;
    private readonly LocalStreamDirectory _streams;
    private volatile Measurement<long>[] _ranges = [];
    private volatile Measurement<long>[] _fetched = [];

    public TokenMetrics(IOptionsMonitor<GatewaySettings> settings, CallerMetrics callers, LocalStreamDirectory streams)
    {
        _settings = settings;
        _usage = callers.Tokens;
        _streams = streams;
        Counter("sent.blocks", "{block}", "Blocks sent in streams and downloads, by token name.", static c => c.Blocks);
        Counter("sent.bytes", "By", "Bytes of those blocks before compression, by token name.", static c => c.Bytes);
        Counter("refusals", "{refusal}", "Requests rejected or aborted at a limit, by token name.", static c => c.Refusals);
        _meter.CreateObservableGauge<long>(
            Prefix + "streams", MeasureStreams, "{stream}", "Open streams and downloads, by token name.");
        _meter.CreateObservableGauge(Prefix + "ranges", () => _ranges, "{range}", "Open posted ranges, by token name.");
        _meter.CreateObservableCounter(
            Prefix + "fetched.blocks", () => _fetched, "{block}", "Blocks fetched for streams and ranges, by token name.");
    }

    /// <summary>Takes the chains' current values for subsequent measurements, and forgets removed names.</summary>
    public void Refresh(ChainView[] chains)
    {
        foreach ((string name, _) in _usage.All.Where(entry => !IsConfigured(entry.Key))) _usage.Remove(name);
        _ranges = Measure(chains, static report => report.Ranges.Where(static r => r.Kind == RangeKind.Posted)
            .SelectMany(static r => r.Owners).CountBy(static name => name).Select(static o => (o.Key, (long)o.Value)));
        _fetched = Measure(chains, static report => report.FetchedBlocks.Select(static f => (f.Key, f.Value)));
    }

    public void Dispose() => _meter.Dispose();

    private static Measurement<long> Labeled(long value, string name) =>
        new(value, new KeyValuePair<string, object?>(Label, TokenUsage.LabelOf(name)));

    private Measurement<long>[] Measure(ChainView[] chains, Func<ChainReport, IEnumerable<(string Name, long Value)>> values) =>
    [
        .. from view in chains
           where !view.IsStale
           from entry in values(view.Report)
           where IsConfigured(entry.Name)
           select new Measurement<long>(
               entry.Value, ChainLabels.Of(view.Chain.ChainId, view.Chain.Name, Label, TokenUsage.LabelOf(entry.Name))),
    ];

    private IEnumerable<Measurement<long>> MeasureStreams()
    {
        Dictionary<string, int> open = _streams.Describe().CountBy(static s => s.Owner).ToDictionary();
        return _usage.All.Select(entry => Labeled(open.GetValueOrDefault(entry.Key), entry.Key));
    }

    private void Counter(string name, string unit, string description, Func<TokenUsage.Counters, long> value) =>
        _meter.CreateObservableCounter(
            Prefix + name, () => _usage.All.Select(entry => Labeled(value(entry.Value), entry.Key)), unit, description);

    /// <remarks>Without configured credentials, the only name is that of the generated token.</remarks>
    private bool IsConfigured(string name)
    {
        GatewaySettings settings = _settings.CurrentValue;
        return name.Length == 0 || !settings.HasCredentials || settings.Tokens.Any(t => t.Name == name)
            || (name == TokenRegistry.JwtName && settings.JwtSecret is not null);
    }
}
