using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Keeps members that cannot work together out of one cluster, by means of the Orleans membership table.</summary>
public static class PostgresMembers
{
    /// <summary>Version of the calls between members. Raising it makes a cluster stop once for its upgrade.</summary>
    public const int Contract = 2;

    /// <summary>The end of the values in migration 9's query 'InsertMembershipKey', up to the contract.</summary>
    private const string FixedContract = "@IAmAliveTime::timestamptz, 1,";

    /// <summary>Takes the contract from the session's <see cref="MemberSettings"/>. Those of contract 1 do not name it.</summary>
    private const string SessionContract = "@IAmAliveTime::timestamptz, "
        + "coalesce(substring(current_setting('opsync.manner', true), '^contract=([0-9]+)')::integer, 1),";

    /// <summary>
    /// How long after its last heartbeat a silo is considered alive. Older versions send a heartbeat only every 30 s.
    /// </summary>
    private static readonly TimeSpan HeartbeatTimeout = TimeSpan.FromSeconds(90);

    /// <summary>Throws if live silos could not communicate with this process, or would declare it dead.</summary>
    /// <param name="options">The database. It may have an older schema or none, and is not modified.</param>
    /// <param name="clusterId">ID of the cluster.</param>
    /// <param name="self">Name of this silo, whose previous run may have had other settings. Null for a gateway.</param>
    /// <exception cref="DatabaseRefusedException">Lists the incompatible silos and explains the fix.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static async Task CheckAsync(
        PostgresOptions options, string clusterId, string? self, CancellationToken cancellationToken)
    {
        List<Member> live = await PostgresDatabase.QueryAsync(options, ReadLiveAsync, cancellationToken).ConfigureAwait(false);
        Check(live, options.Manner, clusterId, self);
    }

    /// <summary>Repeats the check for a running gateway or a joining silo, on an open pool.</summary>
    /// <remarks>Only active silos count, because a joining one with other settings is the one that must stop.</remarks>
    /// <exception cref="DatabaseRefusedException">Lists the incompatible silos and explains the fix.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static async Task RecheckAsync(
        PostgresDatabase database, MemberSettings own, string clusterId, string? self, CancellationToken cancellationToken)
    {
        List<Member> live = await database.RunAsync(database.StateGate, ReadLiveAsync, cancellationToken).ConfigureAwait(false);
        Check(live.FindAll(static m => m.IsActive), own, clusterId, self);
    }

    /// <summary>Returns whether the membership table exists.</summary>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static Task<bool> HasSchemaAsync(PostgresOptions options, CancellationToken cancellationToken) =>
        PostgresDatabase.QueryAsync(options, HasTableAsync, cancellationToken);

    /// <summary>Makes members of other contracts refuse this silo. Call it after the check, and before joining.</summary>
    /// <remarks>
    /// This is not a migration, for two reasons. <c>opsync migrate</c> may run beside an older cluster, and an older
    /// <c>opsync up</c> refuses a schema with a migration that it does not know.
    /// </remarks>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static Task PrepareJoinAsync(PostgresDatabase database, CancellationToken cancellationToken) =>
        database.RunAsync(
            database.StateGate,
            static async connection =>
            {
                await RetiredMemberKey.WriteAsync(connection).ConfigureAwait(false);
                return await connection.ExecuteAsync(
                    """
                    UPDATE orleansquery SET querytext = replace(querytext, $1, $2)
                    WHERE querykey = 'InsertMembershipKey' AND strpos(querytext, $1) > 0
                    """,
                    FixedContract, SessionContract).ConfigureAwait(false);
            },
            cancellationToken);

    private static void Check(List<Member> live, MemberSettings? own, string clusterId, string? self)
    {
        // In any cluster of the schema, because they all share the grains' documents.
        Refuse(live.Where(static o => o.Contract != Contract), DatabaseRefusal.OtherContract, static names =>
            $"The database is in use by silos that this version of OpSync (contract {Contract}) cannot work with: {names}. "
            + "Stop all silos and gateways, then start them all with one version.");
        if (own is null) return;

        Member[] others = [.. live.Where(o => o.ClusterId == clusterId && o.Name != self)];
        Refuse(others.Where(o => o.Settings.HasCertificates != own.HasCertificates), DatabaseRefusal.SettingsMismatch, names =>
            $"Cluster '{clusterId}' has silos {(own.HasCertificates ? "without" : "with")} cluster.tls: {names}. "
            + "Set cluster.tls for all members, or for none. To change it, stop them all first.");
        if (own.SecretId is { } secretId)
        {
            // Also in other clusters of the schema, whose documents a starting silo would re-encrypt.
            IEnumerable<Member> sharing = live.Where(o => o.ClusterId != clusterId || o.Name != self);
            Refuse(sharing.Where(o => o.Settings.SecretId != secretId), DatabaseRefusal.SettingsMismatch, static names =>
                $"The database is in use by silos with another cluster.secret: {names}. Give this process the same secret. "
                + "To replace the secret, stop all silos and gateways first.");
        }

        if (own.IsFast is not { } isFast) return;
        Refuse(others.Where(o => o.Settings.IsFast != isFast), DatabaseRefusal.SettingsMismatch, names =>
            $"Cluster '{clusterId}' has silos whose cluster.fastFailover is {(isFast ? "off" : "on")}: {names}. "
            + "With mixed values, healthy silos would be declared dead. To change it, stop them all first.");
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

    private static async Task<bool> HasTableAsync(NpgsqlConnection connection) =>
        await connection.ScalarAsync("SELECT to_regclass('orleansmembershiptable') IS NOT NULL").ConfigureAwait(false) is true;

    private static async Task<List<Member>> ReadLiveAsync(NpgsqlConnection connection)
    {
        if (!await HasTableAsync(connection).ConfigureAwait(false)) return [];

        // Through JSON, since columns are missing in an older schema. 2 to 5 are Joining, Active, ShuttingDown and Stopping.
        return await connection.ListAsync(
            """
            SELECT deploymentid, siloname, coalesce((to_jsonb(m) ->> 'contract')::integer, 0),
              greatest(0, extract(epoch FROM now() - iamalivetime))::integer, coalesce(to_jsonb(m) ->> 'manner', ''), status = 3
            FROM orleansmembershiptable m
            WHERE status BETWEEN 2 AND 5 AND iamalivetime > now() - $1
            ORDER BY siloname
            """,
            static r => new Member(
                r.GetString(0), r.GetString(1), r.GetInt32(2), r.GetInt32(3), MemberSettings.Parse(r.GetString(4)),
                r.GetBoolean(5)),
            HeartbeatTimeout)
            .ConfigureAwait(false);
    }

    private sealed record Member(string ClusterId, string Name, int Contract, int Age, MemberSettings Settings, bool IsActive);
}
