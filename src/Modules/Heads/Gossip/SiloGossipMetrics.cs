using System.Diagnostics.Metrics;
using OpSync.Codec.OpStack;

namespace OpSync.Modules.Heads.Gossip;

/// <summary>Counts gossiped blocks by the rule that decided on them.</summary>
internal static class SiloGossipMetrics
{
    private static readonly Meter Meter = new("OpSync.Silo");

    private static readonly Counter<long> Blocks = Meter.CreateCounter<long>(
        "opsync.gossip.blocks", "{block}", "Gossiped blocks by the validation rule that they failed, or 'accepted'.");

    private static readonly Histogram<double> Storing = Meter.CreateHistogram<double>(
        "opsync.gossip.store.duration",
        "s",
        "Time from the last byte of a gossiped block until it is durable.",
        null,
        new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1,
        10]
        });

    public static void Stored(TimeSpan duration) => Storing.Record(duration.TotalSeconds);

    public static void Validated(GossipRule rule) =>
        Blocks.Add(
            1, new KeyValuePair<string, object?>(
                "rule", rule == GossipRule.None ? "accepted" : char.ToLowerInvariant(rule.ToString()[0]) + rule.ToString()[1..]));
}
