using System.Diagnostics.Metrics;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>Instruments of the meter <c>OpSync.Libp2p</c> about gossip; all labels come from small closed sets.</summary>
internal static class GossipMetrics
{
    /// <summary>Name of the histogram of <see cref="Forwarded"/>.</summary>
    public const string ForwardDuration = "opsync.libp2p.gossip.forward.duration";

    private static readonly Meter Meter = new("OpSync.Libp2p");

    private static readonly Counter<long> Messages =
        Meter.CreateCounter<long>("opsync.libp2p.gossip.messages", "{message}", "Messages received by gossip, by outcome.");

    private static readonly Histogram<double> Forward = Meter.CreateHistogram<double>(
        ForwardDuration,
        "s",
        "Time from the last byte of an accepted message until it is queued for all mesh peers, excluding validation.",
        null,
        new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.0001, 0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.1] });

    private static readonly Histogram<double> Relay = Meter.CreateHistogram<double>(
        "opsync.libp2p.gossip.relay.duration",
        "s",
        "Time from the last byte of an accepted message until it is queued for all mesh peers, including validation.",
        null,
        new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 1] });

    /// <summary>Counts a message that is dropped before validation.</summary>
    public static void Arrived(GossipArrival arrival)
    {
        if (arrival != GossipArrival.New)
            Count(arrival.ToString());
    }

    /// <summary>Counts a validation result.</summary>
    public static void Validated(GossipVerdict verdict) => Count(verdict.ToString());

    /// <summary>Records the latency until an accepted message was queued for its recipients.</summary>
    /// <param name="duration">Time since its last byte was received.</param>
    /// <param name="validationTime">The part of that time spent in validation.</param>
    public static void Forwarded(TimeSpan duration, TimeSpan validationTime)
    {
        Forward.Record((duration - validationTime).TotalSeconds);
        Relay.Record(duration.TotalSeconds);
    }

    private static void Count(string outcome) => Messages.Add(1, new KeyValuePair<string, object?>("outcome", outcome));
}
