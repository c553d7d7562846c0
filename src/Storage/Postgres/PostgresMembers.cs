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

    /// <summary>The stored <see cref="MemberSettings"/> of row <c>m</c>. An older schema lacks the column.</summary>
    private const string Manner = "coalesce(to_jsonb(m) ->> 'manner', '')";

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
        foreach (MemberTls theirs in Enum.GetValues<MemberTls>().Where(tls => tls != own.Tls))
        {
            Refuse(others.Where(o => o.Settings?.Tls == theirs), DatabaseRefusal.SettingsMismatch, names =>
                $"Cluster '{clusterId}' has silos that use {Describe(theirs)}: {names}. This process uses {Describe(own.Tls)}. "
                + Advise(own.Tls, theirs));
        }

        if (own.IsFast is not { } isFast) return;
        Refuse(others.Where(o => o.Settings?.IsFast == !isFast), DatabaseRefusal.SettingsMismatch, names =>
            $"Cluster '{clusterId}' has silos whose cluster.fastFailover is {(isFast ? "off" : "on")}: "
            + $"{names}. With mixed values, "
            + "healthy silos would be declared dead. To change it, stop them all first.");
    }

    /// <summary>Returns whether the silo that joined last, in any cluster of the schema, ran without TLS.</summary>
    /// <returns>False if no silo has joined.</returns>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static Task<bool> RanWithoutTlsAsync(PostgresOptions options, CancellationToken cancellationToken) =>
        PostgresDatabase.QueryAsync(
            options,
            static async connection =>
            {
                if (!await HasTableAsync(connection).ConfigureAwait(false)) return false;
                object? last = await connection.ScalarAsync(
                    $"SELECT {Manner} FROM orleansmembershiptable m ORDER BY starttime DESC LIMIT 1").ConfigureAwait(false);
                return last is string stored && MemberSettings.Parse(stored)?.Tls is null or MemberTls.None;
            },
            cancellationToken);

    /// <summary>Returns whether any cluster of the schema has live silos.</summary>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static Task<bool> HasLiveSilosAsync(PostgresOptions options, CancellationToken cancellationToken) =>
        PostgresDatabase.QueryAsync(
            options, static async c => (await ReadLiveAsync(c, clusterId: null).ConfigureAwait(false)).Count > 0,
            cancellationToken);

    /// <summary>Throws if any cluster of the schema has live silos.</summary>
    /// <param name="explain">Returns the message for the names of those silos.</param>
    internal static async Task RefuseLiveSilosAsync(NpgsqlConnection connection, Func<string, string> explain) =>
        Refuse(await ReadLiveAsync(connection, clusterId: null).ConfigureAwait(false), DatabaseRefusal.InUse, explain);

    private static string Describe(MemberTls tls) => tls switch
    {
        MemberTls.None => "no TLS",
        MemberTls.Certificates => "the certificates of cluster.tls",
        _ => "the database's member key",
    };

    private static string Advise(MemberTls own, MemberTls theirs) => (own, theirs) switch
    {
        (_, MemberTls.Certificates) => "Set cluster.tls for this process too. To remove it, stop all members first.",
        (MemberTls.Certificates, _) => "All members need cluster.tls, or none. To turn it on, stop them all first.",
        (MemberTls.MemberKey, _) => "OpSync 0.6.0 ignores the key. Stop all members, and start them with this version.",
        _ => $"The database has lost the key, for example in a restore. {PostgresMemberKey.Advice}",
    };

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

    /// <param name="clusterId">Null for all clusters.</param>
    private static async Task<IReadOnlyList<Member>> ReadLiveAsync(NpgsqlConnection connection, string? clusterId)
    {
        if (!await HasTableAsync(connection).ConfigureAwait(false)) return [];

        // Through JSON, since columns are missing in an older schema. 2 to 5 are Joining, Active, ShuttingDown and Stopping.
        return await connection.ListAsync(
            $"""
            SELECT siloname, coalesce((to_jsonb(m) ->> 'contract')::integer, 0),
              greatest(0, extract(epoch FROM now() - iamalivetime))::integer, {Manner}
            FROM orleansmembershiptable m
            WHERE deploymentid = coalesce($1, deploymentid) AND status BETWEEN 2 AND 5 AND iamalivetime > now() - $2
            ORDER BY siloname
            """,
            static r => new Member(r.GetString(0), r.GetInt32(1), r.GetInt32(2), MemberSettings.Parse(r.GetString(3))),
            (object?)clusterId ?? DBNull.Value, HeartbeatTimeout)
            .ConfigureAwait(false);
    }

    /// <param name="Settings">Null for a silo that did not record them.</param>
    private sealed record Member(string Name, int Contract, int Age, MemberSettings? Settings);
}
