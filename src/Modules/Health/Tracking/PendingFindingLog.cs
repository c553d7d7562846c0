using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;

namespace OpSync.Modules.Health.Tracking;

/// <summary>Carries the elapsed part of each grace period through a restart. Downtime does not count as observed time.</summary>
/// <param name="document">The document whose <see cref="HealthMonitorDocument.Pending"/> is replaced on a change.</param>
internal sealed class PendingFindingLog(HealthMonitorDocument document)
{
    /// <summary>The most observed time that a crash loses. A shorter finding causes no write.</summary>
    public static readonly TimeSpan Resolution = TimeSpan.FromSeconds(15);

    /// <summary>Time for a rule to find its problem again after a restart. A hanging RPC port takes 30 s.</summary>
    public static readonly TimeSpan ResumeWindow = TimeSpan.FromMinutes(1);

    /// <summary>A resumed finding must last this long again, because the startup itself causes brief findings.</summary>
    public static readonly TimeSpan ConfirmationTime = TimeSpan.FromSeconds(10);

    private readonly Dictionary<IncidentKey, PendingFinding> _interrupted = document.Pending.ToDictionary(KeyOf);

    /// <summary>Rounds an observed time down and limits it, so that a lasting problem causes few writes.</summary>
    public static TimeSpan Round(TimeSpan observed, TimeSpan limit) =>
        observed >= limit ? limit : Resolution * Math.Floor(observed / Resolution);

    /// <summary>Returns how long a finding was observed before the restart; zero if it was not, or was resumed before.</summary>
    public TimeSpan Resume(HealthFinding finding)
    {
        if (!_interrupted.TryGetValue(finding.Key, out PendingFinding? stored)) return TimeSpan.Zero;

        // Time in maintenance must not count toward the usual grace period, which applies until the drains are known again.
        if ((stored.IsPlanned && !finding.IsPlanned) || finding.GracePeriod <= ConfirmationTime) return TimeSpan.Zero;
        _interrupted.Remove(finding.Key);
        TimeSpan limit = finding.GracePeriod - ConfirmationTime;
        return stored.Observed < limit ? stored.Observed : limit;
    }

    /// <summary>Updates the document if a finding has ended, or has been observed for much longer than is stored.</summary>
    /// <param name="findings">The findings that have no incident yet.</param>
    /// <param name="uptime">Time since the first evaluation.</param>
    public void Record(IEnumerable<(HealthFinding Finding, TimeSpan Observed)> findings, TimeSpan uptime)
    {
        if (uptime >= ResumeWindow) _interrupted.Clear();
        Dictionary<IncidentKey, PendingFinding> current = new(_interrupted);
        foreach ((HealthFinding found, TimeSpan observed) in findings.Take(IncidentTracker.IncidentsMax))
        {
            if (observed < Resolution || observed > found.GracePeriod) continue;
            if (found.GracePeriod == HealthFinding.KeepOpenOnly) continue;
            current[found.Key] = new(found.Code, found.ChainId, found.Node, found.Range, found.Peer, found.IsPlanned, observed);
        }

        bool isStored = current.Count == document.Pending.Length
            && Array.TrueForAll(document.Pending, p => current.GetValueOrDefault(KeyOf(p))?.Observed - p.Observed < Resolution);
        if (!isStored) document.Pending = [.. current.Values];
    }

    private static IncidentKey KeyOf(PendingFinding found) => new(found.Code, found.ChainId, found.Node, found.Range, found.Peer);
}

/// <summary>A finding within its grace period, and how long it has been observed.</summary>
internal sealed record PendingFinding(
    string Code, ulong? ChainId, string? Node, string? Range, string? Peer, bool IsPlanned, TimeSpan Observed);
