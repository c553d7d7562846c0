using System.Globalization;
using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Lists and deletes the chains of a schema.</summary>
public static class PostgresChains
{
    /// <summary>Receipts are deleted row by row, which takes long for a large chain.</summary>
    private static readonly TimeSpan DeleteTimeout = TimeSpan.FromMinutes(10);

    /// <summary>Returns the chains that the schema is bound to. It may have any version, and is not modified.</summary>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public static async Task<IReadOnlyList<ChainIdentity>> ListAsync(
        PostgresOptions options, CancellationToken cancellationToken) =>
        await PostgresDatabase.QueryAsync(options, ListAsync, cancellationToken).ConfigureAwait(false);

    /// <summary>Deletes a chain's blocks, receipts, states, grain state and reminders. Safe to repeat.</summary>
    /// <param name="isOfChain">Selects the chain's grains.</param>
    /// <exception cref="DatabaseRefusedException">The chain is in use, or the schema is of another version.</exception>
    /// <exception cref="IOException">The server is unreachable, or another session has locked the tables.</exception>
    public static Task DeleteAsync(
        PostgresOptions options, ChainIdentity chain, Func<GrainId, bool> isOfChain, CancellationToken cancellationToken) =>
        PostgresDatabase.QueryAsync(
            options with { CommandTimeout = DeleteTimeout },
            async connection =>
            {
                await PostgresSchema.CheckAsync(connection, PostgresMigration.All, cancellationToken).ConfigureAwait(false);
                string? reason = await PostgresSchemaLock.TryLockChainAsync(connection, chain.ChainId).ConfigureAwait(false);
                bool isDeleted = reason is null
                    && await TryDeleteAsync(connection, chain, isOfChain, cancellationToken).ConfigureAwait(false);

                // The server would release the lock only some time after the disconnect.
                await connection.ExecuteAsync("SELECT pg_advisory_unlock_all()").ConfigureAwait(false);
                if (reason is not null)
                    throw new DatabaseRefusedException(DatabaseRefusal.InUse, $"Chain {chain.ChainId} was not deleted. {reason}");
                if (isDeleted) return true;
                throw new IOException(
                    $"Chain {chain.ChainId} was deleted only in part, because another session, such as a backup, has locked "
                    + "the tables. Run the command again when that has ended.");
            },
            cancellationToken);

    private static async Task<bool> TryDeleteAsync(
        NpgsqlConnection connection, ChainIdentity chain, Func<GrainId, bool> isOfChain, CancellationToken cancellationToken)
    {
        await DeleteGrainsAsync(connection, isOfChain).ConfigureAwait(false);
        return await TryDropPartitionsAsync(connection, chain, cancellationToken).ConfigureAwait(false)
            && await TryUnbindAsync(connection, chain.ChainId).ConfigureAwait(false);
    }

    private static async Task<List<ChainIdentity>> ListAsync(NpgsqlConnection connection)
    {
        const string exists = "SELECT to_regclass('opsync_chains') IS NOT NULL";
        if (await connection.ScalarAsync(exists).ConfigureAwait(false) is not true) return [];
        return await connection.ListAsync(
            "SELECT chain_id, genesis_hash FROM opsync_chains", static r => new ChainIdentity(r.UInt64(0), r.Hash(1)))
            .ConfigureAwait(false);
    }

    private static async Task DeleteGrainsAsync(NpgsqlConnection connection, Func<GrainId, bool> isOfChain)
    {
        List<string> all = await connection.ListAsync(
            "SELECT grain_type || '/' || grain_key FROM opsync_state UNION SELECT grainid FROM orleansreminderstable",
            static r => r.GetString(0)).ConfigureAwait(false);
        string[] grains = [.. all.Where(text => GrainId.TryParse(text, out GrainId id) && isOfChain(id))];
        await connection.ExecuteAsync(
            """
            WITH reminders AS (DELETE FROM orleansreminderstable WHERE grainid = ANY ($1))
            DELETE FROM opsync_state WHERE grain_type || '/' || grain_key = ANY ($1)
            """,
            (object)grains).ConfigureAwait(false);
    }

    /// <summary>Uses one transaction per partition, because a long chain has more tables than one can lock.</summary>
    private static async Task<bool> TryDropPartitionsAsync(
        NpgsqlConnection connection, ChainIdentity chain, CancellationToken cancellationToken)
    {
        PostgresPartitions partitions = await PostgresPartitions.BindAsync(connection, chain, length: 1).ConfigureAwait(false);
        foreach (long partition in (await partitions.ListAsync(connection).ConfigureAwait(false)).Order())
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (await partitions.TryDropAsync(connection, partition).ConfigureAwait(false) is null) return false;
        }

        return true;
    }

    /// <summary>Removes the chain from every table that has a chain ID.</summary>
    private static async Task<bool> TryUnbindAsync(NpgsqlConnection connection, ulong chainId)
    {
        long key = unchecked((long)chainId);
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);

        // Referenced tables follow those that refer to them. Drops come last, because their locks block the other chains.
        List<(string Name, bool IsPartitioned)> tables = await connection.ListAsync(
            """
            SELECT relname::text, relkind = 'p' FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid
            WHERE relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = 'opsync_chains'::regclass)
              AND relkind IN ('r', 'p') AND NOT relispartition AND relname ~ '^opsync_[a-z_]+$' AND attname = 'chain_id'
            ORDER BY relkind = 'p', relname = 'opsync_chains', relname = 'opsync_tries', relname
            """,
            static r => (r.GetString(0), r.GetBoolean(1))).ConfigureAwait(false);
        try
        {
            await connection.ExecuteAsync("SET LOCAL lock_timeout = '2s'").ConfigureAwait(false);
            foreach ((string table, bool isPartitioned) in tables)
            {
                string sql = isPartitioned
                    ? string.Create(CultureInfo.InvariantCulture, $"DROP TABLE IF EXISTS {table}_{chainId}")
                    : string.Create(CultureInfo.InvariantCulture, $"DELETE FROM {table} WHERE chain_id = {key}");
                await connection.ExecuteAsync(sql).ConfigureAwait(false);
            }

            await transaction.CommitAsync().ConfigureAwait(false);
            return true;
        }
        catch (NpgsqlException e) when (PostgresFaults.IsLockRefused(e))
        {
            return false;
        }
    }
}
