using Npgsql;
using OpSync.Storage.Postgres.ConnectionStrings;

namespace OpSync.Storage.Postgres;

/// <summary>PostgreSQL connection settings and store limits.</summary>
public sealed record PostgresOptions
{
    /// <summary>Default pool size of a silo. Five silos and three gateways then fit in PostgreSQL's default limit.</summary>
    public const int SiloConnectionsMax = 12;

    /// <summary>
    /// The text of a <see cref="PostgresConnectionString"/>. Its pool size and timeouts override the values here. Its
    /// <c>Search Path</c> selects the schema; each deployment needs its own schema.
    /// </summary>
    public required string ConnectionString { get; init; }

    /// <summary>
    /// Whether an older schema is migrated when the database is opened. Turn this off if <c>opsync migrate</c> runs with
    /// privileges that the service lacks.
    /// </summary>
    public bool MigrateAtStart { get; init; } = true;

    /// <summary>
    /// Maximum connections of this process, 4 to 200. PostgreSQL allows 100 in total by default, and a few readers keep it busy.
    /// </summary>
    public int ConnectionsMax { get; init; } = 16;

    /// <summary>
    /// Command timeout, 1 s to 10 min, after which the connection is dropped. Long enough for an 8 MiB group on a slow disk, and
    /// short enough to detect a frozen server.
    /// </summary>
    public TimeSpan CommandTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How long a call is retried after a transient fault, up to 60 s. A server restart takes 1 to 2 s; longer outages are left
    /// to the caller to report.
    /// </summary>
    public TimeSpan RetryTime { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Heights per partition for a newly added chain. A partition is the unit that pruning drops. 65,536 blocks at 2 s are 1.5
    /// days, about 2 GB. A chain keeps its initial value.
    /// </summary>
    public long PageLength { get; init; } = 65_536;

    /// <summary>True if the pool only reads. No failed write then tells it to leave a previous primary.</summary>
    internal bool IsForReads { get; init; }

    /// <summary>
    /// Time after which the server ends a silent session that holds the schema lock. Behind a pooler, the server's keepalives
    /// reach only the pooler, so they do not detect a dead process.
    /// </summary>
    internal TimeSpan LockIdleTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Settings that must match the other cluster members; null outside a cluster.</summary>
    public MemberSettings? Manner { get; init; }

    /// <summary>Throws if a value is out of its range.</summary>
    /// <exception cref="ArgumentOutOfRangeException">Names the value.</exception>
    public void Validate()
    {
        Require(ConnectionsMax is >= 4 and <= 200, nameof(ConnectionsMax));
        Require(CommandTimeout >= TimeSpan.FromSeconds(1) && CommandTimeout <= TimeSpan.FromMinutes(10), nameof(CommandTimeout));
        Require(RetryTime >= TimeSpan.Zero && RetryTime <= TimeSpan.FromSeconds(60), nameof(RetryTime));
        Require(PageLength is >= 1 and <= 1L << 32, nameof(PageLength));
    }

    /// <summary>Validates the connection string without connecting.</summary>
    /// <exception cref="DatabaseRefusedException">It is invalid. The message includes none of its values.</exception>
    public void CheckConnectionString() => PostgresConnectionString.Parse(ConnectionString);

    /// <summary>Omits the connection string, which may contain a password.</summary>
    public override string ToString() => $"PostgreSQL with {ConnectionsMax} connections";

    /// <summary>Creates a plain pool for a client that needs its own, without connecting.</summary>
    public NpgsqlDataSource CreateSource() => PostgresDatabase.Build(PostgresPassfile.CreateBuilder(CompleteConnectionString()));

    /// <summary>Returns the connection string of <see cref="CreateSource"/>, which may contain a password.</summary>
    internal string CompleteConnectionString()
    {
        NpgsqlConnectionStringBuilder text = Complete();
        if (!IsGiven(text, "Connection Lifetime")) text.ConnectionLifetime = LifetimeSeconds;
        return text.ConnectionString;
    }

    /// <summary>Returns the settings for the pool of a <see cref="PostgresDatabase"/>, which initializes each session.</summary>
    internal NpgsqlConnectionStringBuilder CompleteForPool()
    {
        NpgsqlConnectionStringBuilder text = Complete();
        if (!IsGiven(text, "Max Auto Prepare")) text.MaxAutoPrepare = PreparedStatementsMax;
        if (IsForReads && !IsGiven(text, "Connection Lifetime")) text.ConnectionLifetime = LifetimeSeconds;
        return text;
    }

    /// <summary>False for a Unix socket, and if the connection string has its own keepalive settings.</summary>
    private static bool NeedsKeepalive(NpgsqlConnectionStringBuilder text)
    {
        bool isOff = IsGiven(text, "TCP Keepalive") && !text.TcpKeepAlive;
        return !isOff && text is { TcpKeepAliveTime: 0, TcpKeepAliveInterval: 0 } && !HostList.HasSocket(text.Host!);
    }

    internal NpgsqlConnectionStringBuilder Complete()
    {
        NpgsqlConnectionStringBuilder text = PostgresConnectionString.Parse(ConnectionString).Settings;
        if (!IsGiven(text, "Maximum Pool Size")) text.MaxPoolSize = ConnectionsMax;
        if (!IsGiven(text, "Command Timeout")) text.CommandTimeout = (int)CommandTimeout.TotalSeconds;
        bool hasSeveralHosts = text.Host!.Contains(',', StringComparison.Ordinal);
        if (!IsGiven(text, "Timeout"))
        {
            text.Timeout = hasSeveralHosts ? HostTimeoutSeconds
                : (int)Math.Ceiling(CommandTimeout.TotalSeconds);
        }

        if (!IsGiven(text, "Read Buffer Size")) text.ReadBufferSize = 1 << 16;
        if (!IsGiven(text, "Write Buffer Size")) text.WriteBufferSize = 1 << 16;
        text.ApplicationName ??= "opsync";

        // No call leaves session state behind, apart from the initializer's settings. A reset would add a statement to each call.
        text.NoResetOnClose = true;

        // The command timeout covers unacknowledged data. TCP's user timeout would also end a session whose server stops reading
        // for a few seconds, as behind a lock or during a disk stall.
        if (NeedsKeepalive(text))
        {
            text.TcpKeepAliveTime = TcpLiveness.KeepaliveIdleSeconds;
            text.TcpKeepAliveInterval = TcpLiveness.KeepaliveIntervalSeconds;
        }

        // The driver would try to load a Kerberos library, which the container images lack, and print an error at each start.
        if (!IsGiven(text, "GSS Encryption Mode") && Environment.GetEnvironmentVariable("PGGSSENCMODE") is null)
            text.GssEncryptionMode = GssEncryptionMode.Disable;

        // By default the driver uses the first server that responds, which may be the standby after a failover.
        if (hasSeveralHosts)
        {
            if (!IsGiven(text, "Target Session Attributes") && Environment.GetEnvironmentVariable("PGTARGETSESSIONATTRS") is null)
                text.TargetSessionAttributes = "prefer-primary";
            if (!IsGiven(text, "Host Recheck Seconds")) text.HostRecheckSeconds = HostRecheckSeconds;
        }

        return text;
    }

    /// <summary>Prepared statements per connection. The frequent statements are the same for all chains, and all fit.</summary>
    private const int PreparedStatementsMax = 128;

    /// <summary>
    /// Connection lifetime for a client with its own pool. After a failover, an old connection may still lead to the previous
    /// primary.
    /// </summary>
    private const int LifetimeSeconds = 60;

    /// <summary>
    /// Connect timeout per host if there are several. The driver tries them in order, so a powered-off host delays each call that
    /// tries it first by this long.
    /// </summary>
    private const int HostTimeoutSeconds = 2;

    /// <summary>
    /// How long the driver caches each host's status, including "down". If the primary changes sooner,
    /// <see cref="StandbySessionEvictor"/> clears that cache.
    /// </summary>
    private const int HostRecheckSeconds = 60;

    /// <summary>Whether the operator chose a value. The builder "contains" every keyword it knows; its keys are those with a
    /// value.</summary>
    private static bool IsGiven(NpgsqlConnectionStringBuilder text, string keyword) => text.Keys.Cast<string>().Contains(keyword);

    private static void Require(bool condition, string name)
    {
        if (!condition) throw new ArgumentOutOfRangeException(name);
    }
}
