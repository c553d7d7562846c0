using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Applies and checks schema migrations. Forward only.</summary>
internal static class PostgresSchema
{
    /// <summary>The migration after which all rows of a chain are read once.</summary>
    private const int RunsMigration = 7;

    /// <summary>Timeout for one step, and for waiting on another process's migration.</summary>
    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(10);

    /// <summary>Applies what is missing, in one transaction, one process at a time.</summary>
    /// <returns>The migrations applied.</returns>
    /// <exception cref="DatabaseRefusedException">The schema is newer, or not ours; nothing was changed.</exception>
    public static async Task<IReadOnlyList<PostgresMigration>> MigrateAsync(
        NpgsqlConnection connection, IReadOnlyList<PostgresMigration> known, CancellationToken cancellationToken)
    {
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync(cancellationToken)
            .ConfigureAwait(false);
        await RunAsync(connection, """
            SELECT pg_advisory_xact_lock(hashtextextended('opsync migrations ' || coalesce(current_schema(), ''), 0));
            CREATE TABLE IF NOT EXISTS opsync_migrations (
              number integer PRIMARY KEY, name text NOT NULL, checksum bytea NOT NULL, applied_at timestamptz NOT NULL DEFAULT now())
            """, cancellationToken).ConfigureAwait(false);
        int applied = await CountMatchingAsync(connection, known, cancellationToken).ConfigureAwait(false);
        PostgresMigration[] missing = [.. known.Skip(applied)];
        foreach (PostgresMigration migration in missing)
        {
            await RunAsync(connection, migration.Sql, cancellationToken).ConfigureAwait(false);
            await using NpgsqlCommand insert = connection.Command(
                "INSERT INTO opsync_migrations (number, name, checksum) VALUES ($1, $2, $3)", migration.Number, migration.Name,
                migration.Checksum);
            await insert.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
        }
        if (applied == 0) await RetiredMemberKey.WriteAsync(connection).ConfigureAwait(false);
        await PostgresFunctions.UpdateAsync(connection).ConfigureAwait(false);
        await transaction.CommitAsync(cancellationToken).ConfigureAwait(false);
        return missing;
    }

    /// <summary>
    /// Returns the number of applied migrations, and the approximate number of blocks that the pending ones must read.
    /// </summary>
    /// <exception cref="DatabaseRefusedException">This version cannot use the database.</exception>
    public static async Task<(int Applied, long Blocks)> InspectAsync(
        NpgsqlConnection connection, IReadOnlyList<PostgresMigration> known, CancellationToken cancellationToken)
    {
        int applied = await CountIfAnyAsync(connection, known, cancellationToken).ConfigureAwait(false);
        if (applied >= RunsMigration) return (applied, 0);
        object? blocks = await connection.ScalarAsync("""
            SELECT coalesce(sum(greatest(c.reltuples, 0)), 0)::bigint
            FROM pg_partition_tree(to_regclass('opsync_blocks')) t JOIN pg_class c ON c.oid = t.relid WHERE t.isleaf
            """).ConfigureAwait(false);
        return (applied, (long)blocks!);
    }

    /// <summary>Throws unless the database has exactly this version's schema.</summary>
    /// <exception cref="DatabaseRefusedException">The schema differs.</exception>
    public static async Task CheckAsync(
        NpgsqlConnection connection, IReadOnlyList<PostgresMigration> known, CancellationToken cancellationToken)
    {
        int applied = await CountIfAnyAsync(connection, known, cancellationToken).ConfigureAwait(false);
        if (applied == known.Count) return;
        throw new DatabaseRefusedException(DatabaseRefusal.NotMigrated,
            $"Database {connection.Database} has schema {applied} of {known.Count}. Run 'opsync migrate' on it first.");
    }

    private static async Task<int> CountIfAnyAsync(
        NpgsqlConnection connection, IReadOnlyList<PostgresMigration> known, CancellationToken cancellationToken) =>
        await connection.ScalarAsync("SELECT to_regclass('opsync_migrations') IS NOT NULL").ConfigureAwait(false) is true
            ? await CountMatchingAsync(connection, known, cancellationToken).ConfigureAwait(false) : 0;

    /// <summary>Compares what was applied with what this version knows.</summary>
    /// <returns>How many were applied.</returns>
    private static async Task<int> CountMatchingAsync(
        NpgsqlConnection connection, IReadOnlyList<PostgresMigration> known, CancellationToken cancellationToken)
    {
        await using NpgsqlCommand select = new(
            "SELECT number, name, checksum FROM opsync_migrations ORDER BY number", connection);
        await using NpgsqlDataReader reader = await select.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        int applied = 0;
        while (await reader.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            int number = reader.GetInt32(0);
            string name = reader.GetString(1);
            if (number > known.Count)
            {
                throw new DatabaseRefusedException(DatabaseRefusal.NewerSchema,
                    $"Database {connection.Database} has migration {name}; "
                    + $"this version of OpSync supports migrations up to {known.Count}. "
                    + "Use the newer OpSync that migrated it, or another database or schema.");
            }
            if (number != ++applied || !known[number - 1].Checksum.AsSpan().SequenceEqual(reader.GetFieldValue<byte[]>(2)))
            {
                throw new DatabaseRefusedException(DatabaseRefusal.ChangedMigration,
                    $"Migration {name} of database {connection.Database} differs from the one in this version of OpSync. "
                    + "Use the OpSync version that created the database, or another database or schema.");
            }
        }
        return applied;
    }

    private static async Task RunAsync(NpgsqlConnection connection, string sql, CancellationToken cancellationToken)
    {
        // Without parameters the text goes as one simple query: '@' in it means nothing to the driver.
        await using NpgsqlCommand command = new(sql, connection) { CommandTimeout = (int)StepTimeout.TotalSeconds };
        await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
    }
}
