using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpSync.Silo.Hosting;

namespace OpSync.Silo.Cluster;

/// <summary>A membership table that refuses those of this silo's votes that would evict a healthy silo.</summary>
/// <remarks>
/// Orleans queues votes while it cannot write the table, and casts them afterward without another probe. All heartbeats are stale
/// by then, so one vote evicts a healthy silo. Orleans votes again after each failed probe, so a dead silo is still evicted.
/// <para>
/// A joining silo also votes against suspected members that it cannot reach. If it was cut off and restarted, it would confirm
/// the votes of its previous run, evict the healthy silos, and then join. Without those votes, Orleans makes it wait.
/// </para>
/// </remarks>
internal sealed class StaleVoteFilter(
    IMembershipTable table, SiloAddress self, Func<ClusterHealth> health, TimeProvider time, ILogger log) : IMembershipTable
{
    /// <summary>The silos that this one suspected while it was joining. Orleans retries a refused vote.</summary>
    private readonly ConcurrentDictionary<SiloAddress, bool> _suspectedWhileJoining = new();
    private volatile bool _hasJoined;

    /// <summary>Wraps the registered membership table.</summary>
    public static void AddTo(IServiceCollection services)
    {
        ServiceDescriptor table = services.Single(static d => d.ServiceType == typeof(IMembershipTable));
        services.Remove(table);

        // The monitor depends on the table, so it is resolved at the first vote.
        services.AddSingleton<IMembershipTable>(s => new StaleVoteFilter(
            (IMembershipTable)ActivatorUtilities.CreateInstance(s, table.ImplementationType!),
            s.GetRequiredService<ILocalSiloDetails>().SiloAddress,
            () => s.GetRequiredService<ClusterMonitor>().Current,
            s.GetRequiredService<TimeProvider>(),
            s.GetRequiredService<ILogger<StaleVoteFilter>>()));
    }

    /// <summary>Updates a row. A silo writes the row of another only to vote against it or to evict it.</summary>
    public Task<bool> UpdateRowAsync(
        MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken)
    {
        if (entry.SiloAddress.Equals(self)) _hasJoined |= entry.Status == SiloStatus.Active;
        else if (IsVoteOfJoiningSilo(entry)) return Task.FromResult(false);

        if (!health().IsVoteStale(entry.SiloAddress)) return table.UpdateRowAsync(entry, etag, tableVersion, cancellationToken);
        Log.StaleVoteDiscarded(log, entry.SiloName);
        return Task.FromResult(false);
    }

    public Task InitializeMembershipTableAsync(bool tryInitTableVersion, CancellationToken cancellationToken) =>
        table.InitializeMembershipTableAsync(tryInitTableVersion, cancellationToken);

    public Task DeleteMembershipTableEntriesAsync(string clusterId, CancellationToken cancellationToken) =>
        table.DeleteMembershipTableEntriesAsync(clusterId, cancellationToken);

    public Task CleanupDefunctSiloEntriesAsync(DateTimeOffset beforeDate, CancellationToken cancellationToken) =>
        table.CleanupDefunctSiloEntriesAsync(beforeDate, cancellationToken);

    public Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken) =>
        table.ReadRowAsync(key, cancellationToken);

    public Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken) => table.ReadAllAsync(cancellationToken);

    public Task<bool> InsertRowAsync(MembershipEntry entry, TableVersion tableVersion, CancellationToken cancellationToken) =>
        table.InsertRowAsync(entry, tableVersion, cancellationToken);

    public Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken) =>
        table.UpdateIAmAliveAsync(entry, cancellationToken);

    Task IMembershipTable.InitializeMembershipTable(bool tryInitTableVersion) =>
        InitializeMembershipTableAsync(tryInitTableVersion, CancellationToken.None);

    Task IMembershipTable.DeleteMembershipTableEntries(string clusterId) =>
        DeleteMembershipTableEntriesAsync(clusterId, CancellationToken.None);

    Task IMembershipTable.CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        CleanupDefunctSiloEntriesAsync(beforeDate, CancellationToken.None);

    Task<MembershipTableData> IMembershipTable.ReadRow(SiloAddress key) => ReadRowAsync(key, CancellationToken.None);

    Task<MembershipTableData> IMembershipTable.ReadAll() => ReadAllAsync(CancellationToken.None);

    Task<bool> IMembershipTable.InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        InsertRowAsync(entry, tableVersion, CancellationToken.None);

    Task<bool> IMembershipTable.UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        UpdateRowAsync(entry, etag, tableVersion, CancellationToken.None);

    Task IMembershipTable.UpdateIAmAlive(MembershipEntry entry) => UpdateIAmAliveAsync(entry, CancellationToken.None);

    /// <summary>True for a vote against a silo with a current heartbeat, whose only evidence is from before the join.</summary>
    private bool IsVoteOfJoiningSilo(MembershipEntry suspect)
    {
        // A silo evicts its own previous run, which had the same address.
        bool isAlive = time.GetUtcNow().UtcDateTime - suspect.IAmAliveTime < FailureDetection.HeartbeatTimeout
            && !suspect.SiloAddress.Endpoint.Equals(self.Endpoint);
        if (!isAlive) return false;
        SiloAddress address = suspect.SiloAddress;
        if (_hasJoined) return _suspectedWhileJoining.ContainsKey(address) && health().Find(address) is not { Misses: > 1 };

        if (_suspectedWhileJoining.TryAdd(address, true)) Log.JoinWaitsForSilo(log, suspect.SiloName);
        return true;
    }
}
