using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Reads the Orleans membership table for a process that is about to join the cluster.</summary>
public static class PostgresMembers
{
    /// <summary>
    /// Version of the contract between silos. The stored query 'InsertMembershipKey' writes it for each joining silo, so a
    /// migration that changes it there must also change it here.
    /// </summary>
    public const int Contract = 1;

    /// <summary>
    /// How long after its last heartbeat a silo is considered alive. Older versions send a heartbeat only every 30 s.
    /// </summary>
    private static readonly TimeSpan HeartbeatTimeout = TimeSpan.FromSeconds(90);

    /// <summary>
    /// Throws if the cluster has live silos that could not communicate with this process, or would declare it dead.
    /// </summary>
    /// <param name="options">The database. It may have an older schema or none, and is not modified.</param>
    /// <param name="clusterId">ID of the cluster.</param>
    /// <param name="self">Name of this silo, whose previous run may have had other settings. Null for a gateway.</param>
    /// <exception cref="DatabaseRefusedException">Lists the incompatible silos and explains the fix.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static async Task CheckAsync(
        PostgresOptions options, string clusterId, string? self, CancellationToken cancellationToken)
    {
        IReadOnlyList<Member> others = await PostgresDatabase.QueryAsync(
            options, connection => ReadLiveAsync(connection, clusterId), cancellationToken).ConfigureAwait(false);
        Refuse(others.Where(static o => o.Contract != Contract), DatabaseRefusal.OtherContract, names =>
            $"Cluster '{clusterId}' has silos that this version of OpSync (contract {Contract}) cannot work with: "
            + $"{names}. Stop all silos and gateways, "
            + "run 'opsync migrate', then start the new ones.");
        if (options.Manner is not { } own) return;
        others = [.. others.Where(o => o.Name != self)];
        Refuse(others.Where(o => o.Has("tls", "plain") == !own.HasTls), DatabaseRefusal.SettingsMismatch, names => own.HasTls
            ? $"Cluster '{clusterId}' has silos without TLS: {names}. All members need cluster.tls, or none. To turn it on, stop "
                + "them all first."
            : $"Cluster '{clusterId}' has silos that require TLS: {names}. Configure a certificate for this process too: "
                + "cluster.tls.");
        if (own.IsFast is not { } isFast) return;
        Refuse(others.Where(o => o.Has("fast", "usual") == !isFast), DatabaseRefusal.SettingsMismatch, names =>
            $"Cluster '{clusterId}' has silos whose cluster.fastFailover is {(isFast ? "off" : "on")}: "
            + $"{names}. With mixed values, "
            + "healthy silos would be declared dead. To change it, stop them all first.");
    }

    private static void Refuse(IEnumerable<Member> others, DatabaseRefusal reason, Func<string, string> explain)
    {
        string names = string.Join(
            ", ", others.Select(static o => $"{o.Name} (contract {o.Contract}, last heartbeat {o.Age} s ago)"));
        if (names.Length > 0)
        {
            throw new DatabaseRefusedException(
                reason, $"{explain(names)} A killed silo is still considered active for {HeartbeatTimeout.TotalSeconds:F0} s.");
        }
    }

    private static async Task<IReadOnlyList<Member>> ReadLiveAsync(NpgsqlConnection connection, string clusterId)
    {
        const string exists = "SELECT to_regclass('orleansmembershiptable') IS NOT NULL";
        if (await connection.ScalarAsync(exists).ConfigureAwait(false) is not true) return [];

        // Through JSON, since columns are missing in an older schema. 2 to 5 are Joining, Active, ShuttingDown and Stopping.
        return await connection.ListAsync(
            """
            SELECT siloname, coalesce((to_jsonb(m) ->> 'contract')::integer, 0),
              greatest(0, extract(epoch FROM now() - iamalivetime))::integer,
              coalesce(to_jsonb(m) ->> 'manner', '')
            FROM orleansmembershiptable m
            WHERE deploymentid = $1 AND status BETWEEN 2 AND 5 AND iamalivetime > now() - $2 ORDER BY siloname
            """,
            static r => new Member(r.GetString(0), r.GetInt32(1), r.GetInt32(2), r.GetString(3).Split(' ')),
            clusterId, HeartbeatTimeout)
            .ConfigureAwait(false);
    }

    private sealed record Member(string Name, int Contract, int Age, string[] Settings)
    {
        /// <summary>Returns null for a silo that did not record the setting.</summary>
        public bool? Has(string what, string orElse)
        {
            if (Settings.Contains(what)) return true;
            return Settings.Contains(orElse) ? false : null;
        }
    }
}
