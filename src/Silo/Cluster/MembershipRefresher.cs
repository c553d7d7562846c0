using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Grains;

namespace OpSync.Silo.Cluster;

/// <summary>Makes Orleans read the membership table every second while its copy may be outdated.</summary>
/// <remarks>
/// After a database outage, Orleans resumes its heartbeats and table reads only after a backoff of up to minutes. A silo that
/// joins meanwhile does not notify members with a stale heartbeat, so both sides would activate the same grains. A silo
/// that was frozen or is cut off learns of its eviction only from the table, and drives its former nodes until then.
/// </remarks>
internal sealed class MembershipRefresher(
    ClusterMonitor cluster, IClusterMembershipService membership,
    [FromKeyedServices(TimeProviderNames.Membership)] TimeProvider time, ILogger<MembershipRefresher> log) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Loop.RunPeriodicAsync(
        ClusterMonitor.Period, time, RefreshAsync, e => SharedLog.Failed(log, nameof(MembershipRefresher), e), stoppingToken);

    private async Task RefreshAsync(CancellationToken stop)
    {
        // Other times need no reads, and a hung one would delay membership gossip.
        if (!cluster.Current.MustReadMembership(membership.CurrentSnapshot.Version.Value)) return;

        // The probes report an unavailable database, and the next round retries.
        Task refresh = membership.Refresh(cancellationToken: stop).AsTask();
        refresh.Ignore();
        await refresh.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
