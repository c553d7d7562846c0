using OpSync.Contracts.Monitoring;

namespace OpSync.Modules.Health.Tracking;

/// <summary>Tracks the gateways from their periodic reports, because Orleans' membership table lists only silos.</summary>
internal sealed class GatewayTracker
{
    private const int GatewaysMax = 256;

    /// <summary>A report may wait some seconds for an evaluation, so a gateway stays listed for several periods.</summary>
    private static readonly TimeSpan Lifetime = 4 * GatewayReport.Period;

    private readonly Dictionary<(string Name, string Address), (GatewayReport Report, TimeSpan At)> _gateways = [];
    private TimeSpan? _firstReportAt;

    public void Record(GatewayReport report, TimeSpan clock)
    {
        _firstReportAt ??= clock;
        (string, string) key = (report.Name, report.Address);
        if (_gateways.Count < GatewaysMax || _gateways.ContainsKey(key)) _gateways[key] = (report, clock);
    }

    /// <summary>Returns null if no gateway is known, and until each one has had the time to report.</summary>
    public GatewayReport[]? List(TimeSpan clock)
    {
        foreach (((string, string) key, (_, TimeSpan at)) in _gateways)
        {
            if (clock - at > Lifetime) _gateways.Remove(key);
        }

        if (_gateways.Count == 0 || clock - _firstReportAt < GatewayReport.Period) return null;
        return
        [
            .. _gateways.Values.Select(static g => g.Report)
                .OrderBy(static g => Incidents.SortKeyOf(g.Name), StringComparer.Ordinal)
                .ThenBy(static g => g.Address, StringComparer.Ordinal),
        ];
    }
}
