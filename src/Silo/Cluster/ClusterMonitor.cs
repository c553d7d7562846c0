using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Peers;
using OpSync.Grains;
using OpSync.Silo.Peers;

namespace OpSync.Silo.Cluster;

/// <summary>Completes if the database responds, and fails or hangs otherwise.</summary>
internal delegate Task StoreProbe(CancellationToken cancellationToken);

/// <summary>Probes the database and the other silos every second.</summary>
internal sealed class ClusterMonitor(
    IClusterMembershipService membership, ILocalSiloDetails self, SiloProbeClient probes, StoreProbe probeStore,
    SwarmHolder swarm, IHostApplicationLifetime lifetime, [FromKeyedServices(TimeProviderNames.Membership)] TimeProvider time,
    IFatalErrorHandler fatalErrors, ILogger<ClusterMonitor> log) : BackgroundService
{
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    public static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1.5);

    /// <summary>A late database probe runs on for this long, so that it can fail over to another database host.</summary>
    private static readonly TimeSpan StoreCallTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The grain directory can lose entries when the membership changes. The next call from a silo without a cached entry then
    /// creates a second activation. Each silo calls each node within seconds, and a call times out after 30 s.
    /// </summary>
    private static readonly TimeSpan DirectorySettleTime = TimeSpan.FromMinutes(1);

    private volatile ClusterHealth _current = new();
    private volatile DatabaseOutageLog _outages = new();
    private volatile bool _hasRecentMembershipChange;
    private volatile int _lostSilos;
    private SiloAddress[] _active = [];
    private (MembershipVersion Version, long SeenAt) _membership;
    private bool _hasStoreResponded;   // since the previous round, also to a late probe

    public ClusterHealth Current => _current;

    /// <summary>The ended database outages that this silo or another one has observed. They may overlap.</summary>
    public IEnumerable<DatabaseOutage> DatabaseOutages =>
        _outages.Ended.Concat(Current.Others.SelectMany(static s => s.Report?.DatabaseOutages ?? []));

    public bool IsStopping => lifetime.ApplicationStopping.IsCancellationRequested;

    /// <summary>True for a while after a silo has joined or left. Never true outside a cluster.</summary>
    public bool HasRecentMembershipChange => _hasRecentMembershipChange;

    /// <inheritdoc cref="Grains.Cluster.INodePlacement.LostSilos"/>
    public int LostSilos => _lostSilos;

    public SiloProbeReport DescribeSelf()
    {
        ClusterMembershipSnapshot table = membership.CurrentSnapshot;
        IEnumerable<ClusterMember> members = table.Members.Values.Where(static m => m.Status != SiloStatus.Dead);
        string[] addresses = swarm.IsReady ? [.. swarm.Value.ListenAddresses.Select(static a => a.ToString())] : [];
        return new SiloProbeReport(Current.HasStore, IsStarted: swarm.IsReady, IsStopping, addresses)
        {
            HasMissedStoreProbe = Current.HasMissedStoreProbe,
            DatabaseOutages = _outages.Ended,
            MembershipVersion = table.Version.Value,
            Members = [.. members.Select(static m => m.SiloAddress.ToParsableString())],
        };
    }

    /// <summary>Probes the database now, for a decision that cannot use the result of the last round.</summary>
    public Task<bool> ProbeStoreAsync(CancellationToken stop) => SucceedsAsync(CallStoreAsync(), Period, stop);

    /// <summary>Runs periodic work once another silo has joined, so that a lone silo has no timer for it.</summary>
    public async Task RunWithOtherSilosAsync(
        TimeSpan period, Func<CancellationToken, Task> work, Action<Exception> onError, CancellationToken stop)
    {
        Task joined = membership.MembershipUpdates.AnyAsync(static table => table.Members.Count > 1, stop).AsTask();
        await joined.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Loop.RunPeriodicAsync(period, time, work, onError, stop).ConfigureAwait(false);
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Loop.RunPeriodicAsync(Period, time, ProbeAsync, e => SharedLog.Failed(log, nameof(ClusterMonitor), e), stoppingToken);

    private async Task ProbeAsync(CancellationToken stop)
    {
        TrackMembership();
        Task store = ProbeStoreAsync(stop);
        SiloObservation[] others = await Task.WhenAll(membership.CurrentSnapshot.Members.Values
            .Where(m => m.Status == SiloStatus.Active && !m.SiloAddress.Equals(self.SiloAddress))
            .Select(m => ProbeSiloAsync(m, stop))).ConfigureAwait(false);
        await store.ConfigureAwait(false);
        ClusterHealth next = _current.After(Interlocked.Exchange(ref _hasStoreResponded, false), others);
        stop.ThrowIfCancellationRequested();
        if (next.IsIsolated && !_current.IsIsolated) Log.SiloIsolated(log);
        if (!next.IsIsolated && _current.IsIsolated) Log.SiloReconnected(log);
        _current = next;
        _outages = _outages.After(next.IsDatabaseDown, time.GetUtcNow());
        ExitIfEvicted();
    }

    private void TrackMembership()
    {
        ClusterMembershipSnapshot table = membership.CurrentSnapshot;
        if (table.Version != _membership.Version) _membership = (table.Version, time.GetTimestamp());
        _hasRecentMembershipChange = table.Members.Count > 1 && time.GetElapsedTime(_membership.SeenAt) < DirectorySettleTime;
        _lostSilos += _active.Count(silo => table.GetSiloStatus(silo) == SiloStatus.Dead);
        _active = [.. table.Members.Values.Where(static m => m.Status == SiloStatus.Active).Select(static m => m.SiloAddress)];
    }

    /// <summary>
    /// Orleans ends an evicted silo when it reads the membership table. Without the database, the other silos still respond to
    /// it, so it would not count as isolated, and would keep driving nodes that have moved or were paused.
    /// </summary>
    private void ExitIfEvicted()
    {
        ClusterMembershipSnapshot table = membership.CurrentSnapshot;
        bool isActive = !IsStopping && table.GetSiloStatus(self.SiloAddress) == SiloStatus.Active;
        if (!isActive || !_current.WasEvicted(self.SiloAddress, table.Version.Value)) return;

        // A graceful stop would hand outdated grain state to the other silos.
        fatalErrors.OnFatalException(this, "Another silo reports that this silo was declared dead, so it exits.");
    }

    private async Task CallStoreAsync()
    {
        using CancellationTokenSource timeout = new(StoreCallTimeout, time);
        await probeStore(timeout.Token).ConfigureAwait(false);
        Volatile.Write(ref _hasStoreResponded, true);
    }

    private async Task<SiloObservation> ProbeSiloAsync(ClusterMember member, CancellationToken stop)
    {
        SiloObservation known = _current.Find(member.SiloAddress) ?? new SiloObservation(member.SiloAddress, member.Name);
        if (probes.Find(member.SiloAddress) is not { } service) return known;
        Task<SiloProbeReport> call = service.GetReport();
        bool hasResponded = await SucceedsAsync(call, ProbeTimeout, stop).ConfigureAwait(false);
        return known.After(hasResponded ? await call.ConfigureAwait(false) : null);
    }

    private async Task<bool> SucceedsAsync(Task call, TimeSpan timeout, CancellationToken stop)
    {
        call.Ignore();
        await call.WaitAsync(timeout, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return call.IsCompletedSuccessfully;
    }
}
