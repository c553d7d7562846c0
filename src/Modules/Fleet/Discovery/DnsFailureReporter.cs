using OpSync.Contracts.Monitoring;

namespace OpSync.Modules.Fleet.Discovery;

/// <summary>Reports to the health monitor that the lookups of a group of nodes fail.</summary>
internal sealed class DnsFailureReporter(string group, IGrainFactory grains)
{
    private Task _reporting = Task.CompletedTask;

    /// <summary>Does not wait, because discovery must continue while the monitor is busy. A report expires by itself.</summary>
    public void Report(string problem)
    {
        if (!_reporting.IsCompleted) return;
        ConfigReloadStatus status = new($"DNS discovery of {group}", Error: null, Restart: [], Missing: []);
        _reporting = grains.GetHealthMonitor().ReportConfiguration(status with { DnsProblem = problem });
        _reporting.Ignore();
    }
}
