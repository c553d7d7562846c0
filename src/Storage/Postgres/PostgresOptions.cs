using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Where PostgreSQL is, and the limits of the stores over it.</summary>
public sealed record PostgresOptions
{
    /// <summary>Connection string as Npgsql reads it. What it says of pool size and timeouts goes before the values here. Its
    /// <c>Search Path</c> names the schema; one schema belongs to one deployment.</summary>
    public required string ConnectionString { get; init; }

    /// <summary>Whether an older schema is brought up to date when the database is opened. Off where <c>opsync migrate</c> does that
    /// with rights that the service lacks.</summary>
    public bool MigrateAtStart { get; init; } = true;

    /// <summary>Connections of this process, 4 to 200. PostgreSQL grants 100 in all by default; a few readers keep it busy.</summary>
    public int ConnectionsMax { get; init; } = 16;

    /// <summary>Time one command may take, 1 s to 10 min, before the connection is given up: long for a group of 8 MiB on a slow disk,
    /// short enough that a frozen server is noticed.</summary>
    public TimeSpan CommandTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Time for which a call that met a passing fault is repeated before it fails, up to 60 s. A restart of the server takes a
    /// second or two; what takes longer is for the caller to show.</summary>
    public TimeSpan RetryTime { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Heights of one page of a chain that is new to the database: one partition, the unit that pruning drops. 65,536 blocks
    /// of two seconds are a day and a half, about 2 GB. A chain keeps the value it began with.</summary>
    public long PageLength { get; init; } = 65_536;

    /// <summary>How this process talks with the other members of its cluster; null where it has none.</summary>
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

    /// <summary>Looks at the connection string without connecting.</summary>
    /// <exception cref="DatabaseRefusedException">It cannot be used. The message repeats nothing of it.</exception>
    public void CheckConnectionString() => Parse();

    /// <summary>Names no part of the connection string, which may hold a password.</summary>
    public override string ToString() => $"PostgreSQL with {ConnectionsMax} connections";

    /// <summary>The connection string with the values that suit this program where it gives none: for a client that keeps a
    /// pool of its own. It may hold a password.</summary>
    public string CompleteConnectionString()
    {
        NpgsqlConnectionStringBuilder text = Complete();
        if (!IsGiven(text, "Connection Lifetime")) text.ConnectionLifetime = LifetimeSeconds;
        return text.ConnectionString;
    }

    internal NpgsqlConnectionStringBuilder Complete()
    {
        NpgsqlConnectionStringBuilder text = Parse();
        if (!IsGiven(text, "Maximum Pool Size")) text.MaxPoolSize = ConnectionsMax;
        if (!IsGiven(text, "Command Timeout")) text.CommandTimeout = (int)CommandTimeout.TotalSeconds;
        bool hasSeveralHosts = text.Host!.Contains(',', StringComparison.Ordinal);
        if (!IsGiven(text, "Timeout")) text.Timeout = hasSeveralHosts ? HostTimeoutSeconds
            : (int)Math.Ceiling(CommandTimeout.TotalSeconds);
        if (!IsGiven(text, "Read Buffer Size")) text.ReadBufferSize = 1 << 16;
        if (!IsGiven(text, "Write Buffer Size")) text.WriteBufferSize = 1 << 16;
        text.ApplicationName ??= "opsync";

        // The driver would look for a Kerberos library, which images lack, and complain at each start.
        if (!IsGiven(text, "GSS Encryption Mode") && Environment.GetEnvironmentVariable("PGGSSENCMODE") is null)
            text.GssEncryptionMode = GssEncryptionMode.Disable;

        // The driver's default is the first server that answers. After a failover, that may be the standby.
        if (hasSeveralHosts)
        {
            if (!IsGiven(text, "Target Session Attributes") && Environment.GetEnvironmentVariable("PGTARGETSESSIONATTRS") is null)
                text.TargetSessionAttributes = "prefer-primary";
            if (!IsGiven(text, "Host Recheck Seconds")) text.HostRecheckSeconds = HostRecheckSeconds;
        }

        return text;
    }

    internal NpgsqlConnectionStringBuilder Parse()
    {
        NpgsqlConnectionStringBuilder text;
        try
        {
            text = new NpgsqlConnectionStringBuilder(ConnectionString);
        }
        catch (Exception e) when (e is ArgumentException or FormatException or KeyNotFoundException)
        {
            throw new DatabaseRefusedException(
                DatabaseRefusal.BadConnectionString, "The PostgreSQL connection string cannot be read. " + Example);
        }
        return !string.IsNullOrEmpty(text.Host)
            ? text
            : throw new DatabaseRefusedException(DatabaseRefusal.BadConnectionString, "The PostgreSQL connection string names no host. " + Example);
    }

    /// <summary>Time for which a connection of such a client is used: after a failover, it may lead to a server that is left
    /// behind.</summary>
    private const int LifetimeSeconds = 60;

    /// <summary>Time that one of several servers has to take a connection. The driver asks them in order: a machine without power
    /// holds up each call for so long that meets it first.</summary>
    private const int HostTimeoutSeconds = 2;

    /// <summary>Time for which the driver takes one of several servers for what it was, a dead one too. If the primary moves
    /// sooner,
    /// <see cref="StandbySessionEvictor"/> has all of them asked anew.</summary>
    private const int HostRecheckSeconds = 60;

    private const string Example = "Write it like 'Host=db.example;Database=opsync;Username=opsync;Passfile=/run/secrets/pgpass'.";

    /// <summary>Whether the operator chose a value. The builder "contains" every keyword it knows; its keys are those with a
    /// value.</summary>
    private static bool IsGiven(NpgsqlConnectionStringBuilder text, string keyword) => text.Keys.Cast<string>().Contains(keyword);

    private static void Require(bool condition, string name)
    {
        if (!condition) throw new ArgumentOutOfRangeException(name);
    }
}
