using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Monitoring;
using OpSync.Grains;
using OpSync.Modules.Health.Tracking;
using OpSync.Silo.Cluster;
using OpSync.Silo.Hosting;

namespace OpSync.Modules.Health.Monitoring;

/// <summary>
/// Combines the probes of <see cref="ClusterMonitor"/> with a copy of the membership table. Unlike Orleans' membership snapshot,
/// the table records when and how a silo ended.
/// </summary>
internal sealed class ClusterStatusService(
    ClusterMonitor monitor, IClusterMembershipService membership, IMembershipTable table, ILocalSiloDetails self,
    SiloActivityMeter activity, SiloSettings settings, TimeProvider time, ILogger<ClusterStatusService> log)
    : BackgroundService, IClusterStatus
{
    private static readonly TimeSpan PoolerPeriod = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan PasswordPeriod = TimeSpan.FromSeconds(10);

    private volatile MembershipEntry[]? _entries;
    private volatile ExhaustedPooler? _pooler;
    private MembershipVersion? _version;

    public ClusterSnapshot GetSnapshot()
    {
        ClusterHealth health = monitor.Current;
        return new ClusterSnapshot(
            health.IsDatabaseDown,
            _entries is { } entries ? SiloListBuilder.Build(entries, StateOf, time.GetUtcNow(), ActivityOf) : null)
        {
            PastOutages =
                [.. monitor.DatabaseOutages.Select(PastOutage.OfDatabase), .. SiloListBuilder.FindOutages(_entries ?? [])],
            Pooler = _pooler,
            IsPasswordRejected = settings.Database is { Password.IsRejected: true },
            PasswordCause = settings.Database?.Password.LikelyCause,
        };

        SiloActivity? ActivityOf(SiloAddress silo) =>
            silo.Equals(self.SiloAddress) ? activity.Measure() : health.Find(silo)?.Report?.Activity;

        SiloState StateOf(SiloAddress silo) => silo.Equals(self.SiloAddress) && health.HasMissedStoreProbe
            ? SiloState.NoDatabase
            : health.Find(silo)?.State ?? SiloState.Active;
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(
        Loop.RunPeriodicAsync(ClusterMonitor.Period, time, RefreshAsync, OnError, stoppingToken),
        Loop.RunPeriodicAsync(PoolerPeriod, time, ProbePoolerAsync, OnError, stoppingToken),
        Loop.RunPeriodicAsync(PasswordPeriod, time, ProbePasswordAsync, OnError, stoppingToken));

    private void OnError(Exception e) => SharedLog.Failed(log, nameof(ClusterStatusService), e);

    private async Task ProbePoolerAsync(CancellationToken stop)
    {
        if (settings.Database is not { } database) return;
        bool isExhausted = await database.Pooler.IsExhaustedAsync(stop).ConfigureAwait(false);
        _pooler = isExhausted ? new ExhaustedPooler(database.Server, database.ConnectionsMax) : null;
    }

    /// <summary>The driver observes cancellation only when the server responds, which must not delay a shutdown.</summary>
    private Task ProbePasswordAsync(CancellationToken stop) =>
        settings.Database?.Password.CheckAsync(stop).WaitAsync(stop) ?? Task.CompletedTask;

    private async Task RefreshAsync(CancellationToken stop)
    {
        MembershipVersion version = membership.CurrentSnapshot.Version;
        if (settings.Cluster is null || version == _version || !monitor.Current.HasStore) return;
        MembershipTableData rows = await table.ReadAllAsync(stop).WaitAsync(stop).ConfigureAwait(false);
        _entries = [.. rows.Members.Select(static row => row.Item1)];
        _version = version;
    }
}
