using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>
/// Detects a connection pooler in transaction or statement mode. Behind it, an advisory lock stays with a server session that
/// outlives this process and serves other clients.
/// </summary>
/// <remarks>
/// There are two proofs: one connection reaches two sessions, or two open connections reach the same one. A pooler that reuses
/// its latest session gives the second proof, and one that rotates them the first.
/// </remarks>
internal static class PostgresPoolerCheck
{
    /// <exception cref="DatabaseRefusedException">A connection does not have its own session.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static async Task RequireSessionsAsync(PostgresDatabase database, CancellationToken cancellationToken)
    {
        bool isShared = await database.RunAsync(
            database.StateGate, c => SharesSessionsAsync(c, database, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        if (!isShared) return;
        throw new DatabaseRefusedException(DatabaseRefusal.SharedSessions,
            $"{database.Server} is behind a connection pooler in transaction or statement mode, which breaks OpSync's locks. "
                + "In PgBouncer, set pool_mode = session, and run RECONNECT to release old locks.");
    }

    private static async Task<bool> SharesSessionsAsync(
        NpgsqlConnection connection, PostgresDatabase database, CancellationToken cancellationToken)
    {
        // A pooler announces a made-up process ID in the handshake.
        Session first = await ReadSessionAsync(connection, cancellationToken).ConfigureAwait(false);
        if (first.ProcessId == connection.ProcessID) return false;
        database.Pooler.OnPoolerFound();
        if (await ReadSessionAsync(connection, cancellationToken).ConfigureAwait(false) != first) return true;

        await using NpgsqlConnection other = await database.Source.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
        if (await ReadSessionAsync(other, cancellationToken).ConfigureAwait(false) == first) return true;

        // Another client may have been using the first session just then.
        return await ReadSessionAsync(connection, cancellationToken).ConfigureAwait(false) != first;
    }

    private static async Task<Session> ReadSessionAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        await using NpgsqlCommand command = new("SELECT pg_backend_pid(), pg_postmaster_start_time()", connection);
        await using NpgsqlDataReader reader = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        await reader.ReadAsync(cancellationToken).ConfigureAwait(false);
        return new Session(reader.GetInt32(0), reader.GetDateTime(1));
    }

    /// <param name="ServerStart">Distinguishes two servers that use the same process ID.</param>
    private sealed record Session(int ProcessId, DateTime ServerStart);
}
