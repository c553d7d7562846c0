using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace OpSync.Libp2p;

/// <summary>Use of a limit at one moment.</summary>
/// <param name="Limit">Its name: that of the option.</param>
/// <param name="Used">What is used; of a limit per address or subnet, the largest use by one of them.</param>
/// <param name="Max">What may be used.</param>
internal readonly record struct LimitUse(string Limit, long Used, long Max);

/// <summary>Reports the current usage of its limits.</summary>
internal interface ILimitSource
{
    /// <summary>Returns the current usage.</summary>
    IEnumerable<LimitUse> Measure();
}

/// <summary>Instruments of the meter <c>OpSync.Libp2p</c> about limits; the label is the name of the option.</summary>
internal static class LimitMetrics
{
    private static readonly Meter Meter = new("OpSync.Libp2p");

    private static readonly Counter<long> Refusals =
        Meter.CreateCounter<long>(
            "opsync.libp2p.limit.refusals", "{refusal}", "Connections, streams and messages rejected at a limit, by limit.");

    private static readonly ConcurrentDictionary<ILimitSource, bool> Sources = [];

    static LimitMetrics()
    {
        Meter.CreateObservableGauge(
            "opsync.libp2p.limit.used", () => Observe(static use => use.Used), null, "Current usage, by limit.");
        Meter.CreateObservableGauge(
            "opsync.libp2p.limit.max", () => Observe(static use => use.Max), null, "Configured maximum, by limit.");
    }

    public static void Refused(string limit) => Refusals.Add(1, new KeyValuePair<string, object?>("limit", limit));

    public static void Register(ILimitSource source) => Sources.TryAdd(source, true);

    public static void Unregister(ILimitSource source) => Sources.TryRemove(source, out _);

    private static IEnumerable<Measurement<long>> Observe(Func<LimitUse, long> value) => Sources.Keys
        .SelectMany(static source => source.Measure())
        .GroupBy(static use => use.Limit, value)
        .Select(static uses => new Measurement<long>(uses.Sum(), new KeyValuePair<string, object?>("limit", uses.Key)));
}
