using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Reads and writes a row of the state table without Orleans, for data that is needed before a silo starts.</summary>
public static class PostgresStateRows
{
    /// <summary>Returns a row's payload, or null. The schema may have any version, and is not modified.</summary>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static Task<byte[]?> ReadAsync(PostgresOptions options, StateKey key, CancellationToken cancellationToken) =>
        PostgresDatabase.QueryAsync(
            options,
            async connection => await HasTableAsync(connection).ConfigureAwait(false)
                ? await ReadAsync(connection, key).ConfigureAwait(false)
                : null,
            cancellationToken);

    /// <summary>Returns the payloads of all grains of a type, by grain key. The schema may have any version.</summary>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static Task<List<(string GrainKey, byte[] Payload)>> ListAsync(
        PostgresOptions options, string grainType, CancellationToken cancellationToken) =>
        PostgresDatabase.QueryAsync(
            options,
            async connection =>
            {
                if (!await HasTableAsync(connection).ConfigureAwait(false)) return [];
                return await connection.ListAsync(
                    "SELECT grain_key, payload FROM opsync_state WHERE grain_type = $1 ORDER BY grain_key",
                    static row => (row.GetString(0), row.GetFieldValue<byte[]>(1)), grainType).ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Creates or replaces a row.</summary>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static Task WriteAsync(PostgresDatabase database, StateKey key, byte[] payload, CancellationToken cancellationToken) =>
        database.RunAsync(database.StateGate, connection => WriteAsync(connection, key, payload), cancellationToken);

    /// <summary>Replaces a payload with another encoding of the same content, unless the row has changed.</summary>
    /// <remarks>The row keeps its version, so the next write of a grain that has read it does not fail.</remarks>
    /// <returns>False if the row no longer has the expected payload.</returns>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static async Task<bool> RecodeAsync(
        PostgresDatabase database, StateKey key, byte[] expected, byte[] payload, CancellationToken cancellationToken)
    {
        const string sql =
            "UPDATE opsync_state SET payload = $5 WHERE grain_type = $1 AND grain_key = $2 AND name = $3 AND payload = $4";
        int changed = await database.RunAsync(
            database.StateGate, c => c.ExecuteAsync(sql, key.GrainType, key.GrainKey, key.Name, expected, payload),
            cancellationToken).ConfigureAwait(false);
        return changed > 0;
    }

    private static async Task<bool> HasTableAsync(NpgsqlConnection connection) =>
        await connection.ScalarAsync("SELECT to_regclass('opsync_state') IS NOT NULL").ConfigureAwait(false) is true;

    private static async Task<byte[]?> ReadAsync(NpgsqlConnection connection, StateKey key) =>
        await connection.ScalarAsync(
            "SELECT payload FROM opsync_state WHERE grain_type = $1 AND grain_key = $2 AND name = $3",
            key.GrainType, key.GrainKey, key.Name).ConfigureAwait(false) as byte[];

    internal static Task<int> WriteAsync(NpgsqlConnection connection, StateKey key, byte[] payload) =>
        connection.ExecuteAsync(
            """
            INSERT INTO opsync_state (grain_type, grain_key, name, version, payload)
            VALUES ($1, $2, $3, nextval('opsync_state_version'), $4)
            ON CONFLICT (grain_type, grain_key, name) DO UPDATE SET version = excluded.version, payload = excluded.payload
            """,
            key.GrainType, key.GrainKey, key.Name, payload);
}
