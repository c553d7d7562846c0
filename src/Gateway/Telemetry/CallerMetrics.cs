using System.Diagnostics.Metrics;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Telemetry;

/// <summary>Instruments of the <c>OpSync.Gateway</c> meter for caller limits, labeled by limit name.</summary>
internal sealed class CallerMetrics : IDisposable
{
    private readonly Meter _meter = new("OpSync.Gateway");
    private readonly Counter<long> _refusals;
    private readonly Lock _lock = new();
    private (string Limit, Func<long> Used, Func<long> Max)[] _watched = [];

    public CallerMetrics()
    {
        _refusals = _meter.CreateCounter<long>(
            "opsync.gateway.limit.refusals", "{refusal}", "Requests and calls rejected or aborted at a limit, by limit.");
        _meter.CreateObservableGauge(
            "opsync.gateway.limit.used", () => _watched.Select(static w => Labelled(w.Used(), w.Limit)),
            null, "Current usage, by limit.");
        _meter.CreateObservableGauge(
            "opsync.gateway.limit.max", () => _watched.Select(static w => Labelled(w.Max(), w.Limit)), null,
            "Configured maximum, by limit.");
    }

    public TokenUsage Tokens { get; } = new();

    /// <summary>Counts a refusal for its limit and for the caller's token name.</summary>
    public void Refused(string limit, Caller caller)
    {
        Refused(limit);
        Tokens.Of(caller.Name).CountRefusal();
    }

    /// <summary>Counts a refusal that happens before the caller is known.</summary>
    public void Refused(string limit) => _refusals.Add(1, new KeyValuePair<string, object?>("limit", limit));

    /// <summary>Registers a limit for the usage gauges.</summary>
    public void Watch(string limit, Func<long> used, Func<long> max)
    {
        lock (_lock) _watched = [.. _watched, (limit, used, max)];
    }

    public void Dispose() => _meter.Dispose();

    private static Measurement<long> Labelled(long value, string limit) =>
        new(value, new KeyValuePair<string, object?>("limit", limit));
}
