namespace OpSync.Storage.Postgres;

public enum DatabaseRefusal
{
    /// <summary>The OpSync schema is missing or outdated, and migration is disabled.</summary>
    NotMigrated = 1,

    /// <summary>A newer version migrated it.</summary>
    NewerSchema = 2,

    /// <summary>An applied migration differs from the one in this version.</summary>
    ChangedMigration = 3,

    /// <summary>Its blocks of this chain id belong to another genesis.</summary>
    OtherChain = 4,

    /// <summary>Another process has exclusive use of it.</summary>
    InUse = 5,

    /// <summary>The connection string cannot be used.</summary>
    BadConnectionString = 6,

    /// <summary>The cluster has live silos with a different contract version.</summary>
    OtherContract = 7,

    /// <summary>The cluster has live silos with a different secret, or different TLS or failover settings.</summary>
    SettingsMismatch = 8,

    /// <summary>A connection pooler shares the server's sessions among its clients.</summary>
    SharedSessions = 10,
}
