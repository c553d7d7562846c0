using System.Diagnostics.Metrics;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p;

/// <summary>Instruments of the meter <c>OpSync.Devp2p</c>; all labels come from small closed sets.</summary>
internal static class Metrics
{
    private static readonly Meter Meter = new("OpSync.Devp2p");

    private static readonly Counter<long> Refusals = Meter.CreateCounter<long>(
        "opsync.devp2p.discovery.refusals", "{refusal}", "Packets and records dropped at a limit, by limit.");

    private static readonly Counter<long> FoundRecords = Meter.CreateCounter<long>(
        "opsync.devp2p.discovery.found", "{record}", "Discovered node records that passed the filter.");

    private static readonly Gauge<long> TableNodes = Meter.CreateGauge<long>(
        "opsync.devp2p.discovery.nodes", "{node}", "Responsive nodes in the discovery table.");

    private static readonly Counter<long> Ends = Meter.CreateCounter<long>(
        "opsync.devp2p.connection.ends", "{connection}", "Closed or failed connections, by cause.");

    private static readonly Counter<long> Responses = Meter.CreateCounter<long>(
        "opsync.devp2p.answers", "{message}", "Responses to requests from execution clients, by message.");

    public static void Refused(string limit) => Refusals.Add(1, new KeyValuePair<string, object?>("limit", limit));

    public static void Found() => FoundRecords.Add(1);

    public static void Nodes(int verified) => TableNodes.Record(verified);

    public static void Ended(ConnectionEnd end) =>
        Ends.Add(1, new KeyValuePair<string, object?>("cause", end.Cause.ToString()));

    public static void Responded(EthMessageId response) =>
        Responses.Add(1, new KeyValuePair<string, object?>("message", response.ToString()));
}
