using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Stores the <see cref="MemberKey"/> of a schema.</summary>
/// <remarks>
/// The transaction that creates the schema stores the key. A later migration never adds one, because the running members of an
/// older version could not use it. The key is a row of the state table, so that those versions still accept the schema.
/// </remarks>
public static class PostgresMemberKey
{
    /// <summary>Tells the operator how to create or replace the key.</summary>
    public const string Advice = "Stop all silos and gateways, run 'opsync member-key new', and start them again.";

    /// <summary>Advisory lock that running members share. Gateways have neither a membership row nor the schema lock.</summary>
    private const string InUseLock = "hashtextextended('opsync member key ' || current_schema(), 0)";

    private static readonly StateKey Row = new("settings", "0", "memberKey");

    /// <summary>Reads the key without modifying the database.</summary>
    /// <returns>Whether the schema exists, and its key. A schema that OpSync 0.6.0 or earlier created may have none.</returns>
    /// <exception cref="DatabaseRefusedException">The stored key is invalid.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static Task<(bool HasSchema, MemberKey? Key)> ReadAsync(
        PostgresOptions options, CancellationToken cancellationToken) =>
        PostgresDatabase.QueryAsync<(bool, MemberKey?)>(
            options,
            static async connection => await PostgresStateRows.HasTableAsync(connection).ConfigureAwait(false)
                ? (true, await ReadAsync(connection).ConfigureAwait(false))
                : (false, null),
            cancellationToken);

    /// <summary>Stores a new key, unless a process uses the schema.</summary>
    /// <exception cref="DatabaseRefusedException">A process uses the schema, or the schema is not this version's.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static Task ReplaceAsync(PostgresOptions options, CancellationToken cancellationToken) =>
        PostgresDatabase.QueryAsync(
            options,
            async connection =>
            {
                await PostgresSchema.CheckAsync(connection, PostgresMigration.All, cancellationToken).ConfigureAwait(false);
                await using NpgsqlTransaction transaction =
                    await connection.BeginTransactionAsync(cancellationToken).ConfigureAwait(false);
                await RequireUnusedAsync(connection).ConfigureAwait(false);
                await CreateAsync(connection).ConfigureAwait(false);
                await transaction.CommitAsync(cancellationToken).ConfigureAwait(false);
                return 0;
            },
            cancellationToken);

    /// <summary>
    /// Reads the key, and makes <see cref="ReplaceAsync"/> refuse for as long as the pool keeps the session that was used.
    /// </summary>
    /// <returns>Null if there is no key, or if the server is a standby, whose key may be outdated.</returns>
    /// <exception cref="IOException">The key cannot be read.</exception>
    public static Task<MemberKey?> HoldAsync(PostgresDatabase database, CancellationToken cancellationToken) =>
        database.RunAsync(
            database.StateGate,
            static async connection =>
            {
                object? isStandby = await connection.ScalarAsync(
                    $"SELECT pg_is_in_recovery(), pg_advisory_lock_shared({InUseLock})").ConfigureAwait(false);
                return isStandby is true ? null : await ReadAsync(connection).ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Stores a new key in the connection's transaction.</summary>
    internal static Task CreateAsync(NpgsqlConnection connection) =>
        PostgresStateRows.WriteAsync(connection, Row, MemberKey.Generate().Encode());

    private static async Task<MemberKey?> ReadAsync(NpgsqlConnection connection)
    {
        if (await PostgresStateRows.ReadAsync(connection, Row).ConfigureAwait(false) is not { } stored) return null;
        return MemberKey.TryDecode(stored, out MemberKey? key) ? key : throw new DatabaseRefusedException(
            DatabaseRefusal.InvalidMemberKey,
            $"The member key in database {connection.Database} is damaged, or was written by a newer OpSync. {Advice}");
    }

    /// <summary>Takes both locks until the transaction ends.</summary>
    private static async Task RequireUnusedAsync(NpgsqlConnection connection)
    {
        const string stop = "Stop all silos and gateways first.";

        // A silo that has lost its connection holds no lock.
        await PostgresMembers.RefuseLiveSilosAsync(
            connection, static names => $"The member key was not changed, because these silos are running: {names}. {stop}")
            .ConfigureAwait(false);
        object? isUnused = await connection.ScalarAsync(
            $"SELECT pg_try_advisory_xact_lock({InUseLock}) AND pg_try_advisory_xact_lock({PostgresSchemaLock.Key})")
            .ConfigureAwait(false);
        if (isUnused is true) return;
        throw new DatabaseRefusedException(
            DatabaseRefusal.InUse,
            $"The member key was not changed, because a gateway, a silo or 'opsync up' uses the database. {stop}");
    }
}
