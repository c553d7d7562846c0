using System.Diagnostics.Metrics;
using OpSync.Codec.OpStack;

namespace OpSync.Silo.Serving;

/// <summary>Instruments of the meter <c>OpSync.Silo</c> for one serve protocol. Labels come from small closed sets.</summary>
internal sealed class ServeMetrics : IDisposable
{
    private readonly Meter _meter = new("OpSync.Silo");
    private readonly Counter<long> _responses;
    private readonly Counter<long> _refusals;

    /// <param name="measure">Reads the limits: name, present use, configured value.</param>
    public ServeMetrics(Func<IEnumerable<(string Limit, long Used, long Max)>> measure)
    {
        _responses = _meter.CreateCounter<long>("opsync.serve.answers", "{answer}", "Responses sent to peers, by result code.");
        _refusals = _meter.CreateCounter<long>(
            "opsync.serve.limit.refusals", "{refusal}", "Requests rejected or aborted at a limit, by limit.");
        _meter.CreateObservableGauge(
            "opsync.serve.limit.used", () => measure().Select(static m => Labelled(m.Used, m.Limit)),
            null, "Current usage, by limit.");
        _meter.CreateObservableGauge(
            "opsync.serve.limit.max", () => measure().Select(static m => Labelled(m.Max, m.Limit)),
            null, "Configured maximum, by limit.");
    }

    /// <summary>Records a response.</summary>
    public void Responded(ResultCode code) => _responses.Add(1, new KeyValuePair<string, object?>("code", code));

    /// <summary>Records a request that hit a limit.</summary>
    public void Refused(string limit) => _refusals.Add(1, new KeyValuePair<string, object?>("limit", limit));

    public void Dispose() => _meter.Dispose();

    private static Measurement<long> Labelled(long value, string limit) =>
        new(value, new KeyValuePair<string, object?>("limit", limit));
}
