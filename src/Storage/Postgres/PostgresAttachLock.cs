using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Keeps other sessions out of partitioned tables while partitions are attached to them.</summary>
/// <remarks>
/// <c>ATTACH PARTITION</c> does not block queries. If it commits while a session reads the table's list of partitions, PostgreSQL
/// caches the old list, and that session finds no rows in the new partition until the table changes again.
/// </remarks>
internal static class PostgresAttachLock
{
    /// <summary>Enough to outlast OpSync's own transactions, such as a drop that waits for its lock.</summary>
    private const int Attempts = 8;

    /// <summary>New queries queue behind a waiting lock. Two waits stay below the server's default deadlock timeout.</summary>
    private const string LockTimeout = "400ms";

    /// <summary>Number of final attempts that first wait for the writers, whose uploads may outlast every short wait.</summary>
    private const int PatientAttempts = 2;

    /// <summary>Only other writers queue behind this wait, and a backup does not cause it.</summary>
    private const string WriterTimeout = "5s";

    /// <summary>Limits how long a process that freezes with the lock blocks the others.</summary>
    private const string IdleTimeout = "5s";

    /// <summary>
    /// Locks the tables until the transaction ends. Returns without the lock if they stay in use, because a backup must not stop
    /// the writes.
    /// </summary>
    /// <param name="tables">In the order in which writers lock them.</param>
    public static async Task TryAcquireAsync(NpgsqlConnection connection, Action<string>? warn, params string[] tables)
    {
        string names = string.Join(", ", tables.Select(static table => $"ONLY {table}"));
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            string waitForWriters = attempt < Attempts - PatientAttempts
                ? ""
                : $"SET LOCAL lock_timeout = '{WriterTimeout}'; LOCK TABLE ONLY {tables[0]} IN EXCLUSIVE MODE;";
            try
            {
                await connection.ExecuteAsync($"""
                    SAVEPOINT attach;
                    {waitForWriters}
                    SET LOCAL lock_timeout = '{LockTimeout}';
                    SET LOCAL idle_in_transaction_session_timeout = '{IdleTimeout}';
                    LOCK TABLE {names} IN ACCESS EXCLUSIVE MODE;
                    SET LOCAL lock_timeout TO DEFAULT
                    """).ConfigureAwait(false);
                return;
            }
            catch (NpgsqlException e) when (PostgresFaults.IsLockRefused(e))
            {
                await connection.ExecuteAsync("ROLLBACK TO SAVEPOINT attach").ConfigureAwait(false);
            }
        }

        warn?.Invoke(
            $"Failed to lock {string.Join(", ", tables)}, probably because a backup is running. A partition is attached without "
            + "the lock. If a silo then reports stored data as missing, restart it.");
    }
}
