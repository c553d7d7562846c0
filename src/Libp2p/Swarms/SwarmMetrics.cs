using System.Diagnostics.Metrics;

namespace OpSync.Libp2p.Swarms;

/// <summary>Counters of the meter <c>OpSync.Libp2p</c>; all labels come from small closed sets.</summary>
internal static class SwarmMetrics
{
    private static readonly Meter Meter = new("OpSync.Libp2p");

    private static readonly Counter<long> OpenedConnections =
        Meter.CreateCounter<long>("opsync.libp2p.connections.opened", "{connection}", "Established connections.");

    private static readonly Counter<long> ClosedConnections =
        Meter.CreateCounter<long>("opsync.libp2p.connections.closed", "{connection}", "Closed connections, by reason.");

    private static readonly Counter<long> HandshakesFailed =
        Meter.CreateCounter<long>(
            "opsync.libp2p.handshakes.failed", "{handshake}", "Inbound connections whose handshake failed.");

    private static readonly Counter<long> Dials =
        Meter.CreateCounter<long>("opsync.libp2p.dials", "{dial}", "Dials, by outcome.");

    private static readonly Counter<long> InboundStreams =
        Meter.CreateCounter<long>("opsync.libp2p.streams.inbound", "{stream}", "Streams opened by peers, by outcome.");

    public static void Opened(bool isInbound) =>
        OpenedConnections.Add(1, new KeyValuePair<string, object?>("direction", isInbound ? "inbound" : "outbound"));

    public static void Closed(Yamux.YamuxEnd end) => ClosedConnections.Add(1, new KeyValuePair<string, object?>("reason", end));

    public static void HandshakeFailed() => HandshakesFailed.Add(1);

    public static void Dialed(DialOutcome outcome) => Dials.Add(1, new KeyValuePair<string, object?>("outcome", outcome));

    public static void Inbound(string outcome) => InboundStreams.Add(1, new KeyValuePair<string, object?>("outcome", outcome));
}
