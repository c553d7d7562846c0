using System.Net;
using OpSync.Contracts.Monitoring;
using OpSync.Modules.Health.Tracking;

namespace OpSync.Modules.Health.Monitoring;

/// <summary>Derives the list of silos from Orleans' membership table, which has a row for each current or past process.</summary>
internal static class SiloListBuilder
{
    /// <summary>A silo that has not returned within this time is considered removed on purpose.</summary>
    private static readonly TimeSpan EndedShown = TimeSpan.FromDays(1);

    private static readonly TimeSpan CrashWindow = TimeSpan.FromMinutes(30);

    /// <param name="probe">Returns the probed state of a silo that the table lists as active.</param>
    /// <param name="activityOf">Returns the work that a silo has last reported.</param>
    public static SiloReport[] Build(
        IReadOnlyList<MembershipEntry> table, Func<SiloAddress, SiloState> probe, DateTimeOffset now,
        Func<SiloAddress, SiloActivity?>? activityOf = null)
    {
        List<SiloReport> silos = [];
        foreach (MembershipEntry entry in table.Where(static e => e.Status != SiloStatus.Dead).Concat(FindUnreplaced(table)))
        {
            if (entry.Status == SiloStatus.Dead && now.UtcDateTime - EndOf(entry) >= EndedShown) continue;
            SiloState state = entry.Status == SiloStatus.Active ? probe(entry.SiloAddress) : StateOf(entry);
            int crashes = table.Count(e => e.SiloName == entry.SiloName && IsLost(e) && now.UtcDateTime - EndOf(e) < CrashWindow);
            silos.Add(new SiloReport
            {
                Name = entry.SiloName,
                Address = entry.SiloAddress.Endpoint.ToString(),
                GatewayAddress = new IPEndPoint(entry.SiloAddress.Endpoint.Address, entry.ProxyPort).ToString(),
                State = state,
                StartedAt = AsUtc(entry.StartTime),
                RecentCrashes = crashes,
                Problem = DescribeProblem(state, crashes),
                Activity = state is SiloState.Active or SiloState.NoDatabase ? activityOf?.Invoke(entry.SiloAddress) : null,
            });
        }

        return [.. silos.OrderBy(static s => Incidents.SortKeyOf(s.Name), StringComparer.Ordinal)];
    }

    /// <summary>Returns the periods between the last heartbeat of all processes and the start of the next one.</summary>
    /// <remarks>A process counts as running until it is declared dead, because the table's copy has old heartbeats.</remarks>
    public static IEnumerable<PastOutage> FindOutages(IReadOnlyList<MembershipEntry> table)
    {
        MembershipEntry? last = null;   // of the processes that started earlier, the one that ran until the latest time
        foreach (MembershipEntry entry in table.OrderBy(static e => e.StartTime))
        {
            if (last is not null && last.IAmAliveTime < entry.StartTime)
                yield return PastOutage.OfAllSilos(AsUtc(last.IAmAliveTime), AsUtc(entry.StartTime), wasGraceful: !IsLost(last));
            if (entry.Status != SiloStatus.Dead) yield break;
            if (last is null || entry.IAmAliveTime > last.IAmAliveTime) last = entry;
        }
    }

    private static DateTimeOffset AsUtc(DateTime time) => DateTime.SpecifyKind(time, DateTimeKind.Utc);

    /// <summary>
    /// Returns the ended processes without a successor. A successor has the same name or, because containers may get a new host
    /// name on each start, a name that first appears after the process was declared dead.
    /// </summary>
    private static IEnumerable<MembershipEntry> FindUnreplaced(IReadOnlyList<MembershipEntry> table)
    {
        List<MembershipEntry> newNames = [.. table.OrderBy(static e => e.StartTime).DistinctBy(static e => e.SiloName)];
        IEnumerable<MembershipEntry> latest = table.OrderByDescending(static e => e.StartTime).DistinctBy(static e => e.SiloName);
        foreach (MembershipEntry ended in latest.Where(static e => e.Status == SiloStatus.Dead).OrderByDescending(EndOf))
        {
            if (newNames.Find(e => e.StartTime > EndOf(ended)) is { } successor) newNames.Remove(successor);
            else yield return ended;
        }
    }

    /// <summary>Returns when a process was declared dead, or else its last heartbeat.</summary>
    private static DateTime EndOf(MembershipEntry entry) =>
        entry.SuspectTimes is [_, ..] votes ? votes.Max(static vote => vote.Item2) : entry.IAmAliveTime;

    /// <summary>A silo that stops gracefully casts the vote for its own death.</summary>
    private static bool IsLost(MembershipEntry entry) =>
        entry is { Status: SiloStatus.Dead, SuspectTimes: [_, ..] votes } && !votes.Any(v => v.Item1.Equals(entry.SiloAddress));

    private static SiloState StateOf(MembershipEntry entry) => entry.Status switch
    {
        SiloStatus.Dead => IsLost(entry) ? SiloState.Lost : SiloState.Stopped,
        SiloStatus.ShuttingDown or SiloStatus.Stopping => SiloState.Stopping,
        _ => SiloState.Joining,
    };

    private static string? DescribeProblem(SiloState state, int crashes) => state switch
    {
        SiloState.Lost => "The silo stopped responding and was declared dead.",
        SiloState.Unreachable => "The silo is not responding.",
        SiloState.NoDatabase => "The silo cannot reach the database.",
        _ when crashes >= SiloReport.CrashLoopMin => $"The silo was lost {crashes} times in 30 minutes.",
        _ => null,
    };
}
