using Npgsql;
using OpSync.Storage.Postgres.ConnectionStrings;

namespace OpSync.Storage.Postgres;

/// <summary>Checks what the service requires of a server, a role and a schema. Read-only.</summary>
public static class PostgresRequirements
{
    private static readonly Requirement[] All =
    [
        new("current_setting('server_version_num')::int < 130000",
            Severity.Critical, "The server is older than PostgreSQL 13. Upgrade it."),
        new("current_setting('transaction_read_only') = 'on'",
            Severity.Critical, $"The server does not accept writes. {PostgresFaults.ReadOnlyAdvice}"),
        new("current_schema() IS NULL",
            Severity.Critical, "The search path has no schema that the role may use. Create it, and grant USAGE and CREATE."),
        new("NOT (SELECT has_schema_privilege(oid, 'CREATE') FROM pg_namespace WHERE nspname = current_schema())",
            Severity.Critical, "The role cannot create tables. Grant it CREATE on the schema."),
        new("NOT (SELECT pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = to_regclass('opsync_blocks'))",
            Severity.Critical, "The role does not own the tables, so it cannot add partitions. Use the role that migrated them."),

        // Some managed services turn these off and provide an equivalent, so they prove no fault.
        new("current_setting('fsync') = 'off'",
            Severity.Notice, "The server runs without fsync, so a power loss can corrupt the database. Set fsync = on."),
        new("current_setting('autovacuum') = 'off'",
            Severity.Notice, "The server runs without autovacuum, and OpSync never runs VACUUM. Set autovacuum = on."),
        new("current_setting('synchronous_standby_names') = '' AND EXISTS (SELECT FROM pg_stat_replication)",
            Severity.Notice, "No standby is synchronous, so a failover can lose commands. Set synchronous_standby_names."),
        new("current_setting('log_parameter_max_length') = '-1' AND (current_setting('log_statement') IN ('mod', 'all')"
                + " OR current_setting('log_min_duration_statement') <> '-1')",
            Severity.Notice, "The server logs statements with their values, so also whole blocks. Set log_parameter_max_length."),
        new("current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int"
                + $" - (SELECT sum(numbackends) FROM pg_stat_database) < {PostgresOptions.SiloConnectionsMax}",
            Severity.Notice, "The server has too few free connections for one more silo. Raise max_connections."),
    ];

    /// <summary>Returns the requirements that are not met.</summary>
    /// <exception cref="DatabaseRefusedException">The service would refuse the pooler or the schema's version.</exception>
    /// <exception cref="IOException">The server cannot be reached, or rejects the connection.</exception>
    public static async Task<IReadOnlyList<PostgresFinding>> CheckAsync(
        PostgresOptions options, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(options);
        await using PostgresDatabase database = PostgresDatabase.Create(options, null);
        await PostgresPoolerCheck.RequireSessionsAsync(database, cancellationToken).ConfigureAwait(false);
        List<PostgresFinding> findings = await database.RunAsync(
            database.StateGate, c => FindAsync(c, options.MigrateAtStart, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        if (IsUnverified(options.Complete()))
        {
            findings.Add(new PostgresFinding(
                Severity.Notice, "The server's identity is not verified. Set SSL Mode=VerifyFull, or sslmode=verify-full."));
        }

        return findings;
    }

    /// <summary>True if a connection leaves this machine without a check of the server's certificate and name.</summary>
    internal static bool IsUnverified(NpgsqlConnectionStringBuilder settings) =>
        settings.SslMode != SslMode.VerifyFull && !HostList.IsLocal(settings.Host!);

    private static async Task<List<PostgresFinding>> FindAsync(
        NpgsqlConnection connection, bool mayMigrate, CancellationToken cancellationToken)
    {
        List<PostgresFinding> findings = [];
        foreach (Requirement requirement in All)
        {
            if (await connection.ScalarAsync($"SELECT {requirement.Violation}").ConfigureAwait(false) is true)
                findings.Add(new PostgresFinding(requirement.Level, requirement.Text));
        }

        // Without the privileges, reading the schema's version would fail with a less specific message.
        if (findings.Exists(static f => f.Level == Severity.Critical)) return findings;
        if (mayMigrate)
            await PostgresSchema.InspectAsync(connection, PostgresMigration.All, cancellationToken).ConfigureAwait(false);
        else await PostgresSchema.CheckAsync(connection, PostgresMigration.All, cancellationToken).ConfigureAwait(false);
        return findings;
    }

    /// <param name="Violation">An SQL expression that is true if the requirement is not met.</param>
    private sealed record Requirement(string Violation, Severity Level, string Text);
}
