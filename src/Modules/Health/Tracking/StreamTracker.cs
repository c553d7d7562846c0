using OpSync.Contracts.Serving;

namespace OpSync.Modules.Health.Tracking;

/// <summary>Tracks the gateways' open streams from their periodic reports, and the requests to end one.</summary>
internal sealed class StreamTracker
{
    private const int GatewaysMax = 256;

    /// <summary>Age from which a report is not shown as current.</summary>
    private static readonly TimeSpan StaleAge = 3 * GatewayStreams.Period;

    /// <summary>A gateway that is silent for this long has died, or has lost the cluster and with it its streams.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    private readonly Dictionary<Guid, (GatewayStreams Report, TimeSpan At, string[] Ending)> _gateways = [];

    /// <summary>Returns the IDs of the streams that the gateway must end.</summary>
    public string[] Record(GatewayStreams report, TimeSpan clock)
    {
        RemoveExpired(clock);
        bool isKnown = _gateways.TryGetValue(report.Process, out (GatewayStreams Report, TimeSpan At, string[] Ending) last);
        if (isKnown ? report.Sequence <= last.Report.Sequence : _gateways.Count >= GatewaysMax) return [];
        string[] ending = isKnown ? [.. last.Ending.Where(id => Contains(report, id))] : [];
        _gateways[report.Process] = (report, clock, ending);
        return ending;
    }

    public StreamReport[] List(StreamListQuery query, TimeSpan clock)
    {
        RemoveExpired(clock);
        return query.Select(_gateways.Values.SelectMany(g => g.Report.Streams.Select(s => WithAge(s, clock - g.At))));
    }

    /// <summary>Requests the end of a stream with every response to its gateway, until a report lacks the stream.</summary>
    /// <returns>False if no gateway has reported the stream.</returns>
    public bool RequestEnd(string streamId, TimeSpan clock)
    {
        RemoveExpired(clock);
        foreach ((Guid process, (GatewayStreams report, TimeSpan at, string[] ending)) in _gateways)
        {
            if (!Contains(report, streamId)) continue;
            _gateways[process] = (report, at, [.. ending.Union([streamId])]);
            return true;
        }

        return false;
    }

    public bool IsEnding(string streamId) => _gateways.Values.Any(g => g.Ending.Contains(streamId));

    private static bool Contains(GatewayStreams report, string streamId) => Array.Exists(report.Streams, s => s.Id == streamId);

    private static StreamReport WithAge(StreamReport stream, TimeSpan age) => age < StaleAge
        ? stream
        : stream with { StaleSeconds = (int)age.TotalSeconds, BlocksPerSecond = null, BytesPerSecond = null };

    private void RemoveExpired(TimeSpan clock)
    {
        foreach ((Guid process, (_, TimeSpan at, _)) in _gateways)
        {
            if (clock - at > Lifetime) _gateways.Remove(process);
        }
    }
}
