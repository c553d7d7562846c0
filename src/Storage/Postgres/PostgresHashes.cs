using Npgsql;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Postgres;

/// <summary>
/// Finds the blocks of one chain by hash. <c>opsync_hashes</c> maps a hash to a part, which is a group of 4 partitions.
/// </summary>
/// <remarks>Partitions that predate that table are searched directly, and each search indexes one of them.</remarks>
internal sealed class PostgresHashes(long chain, PostgresPartitions partitions)
{
    /// <summary>Partitions per part in <c>opsync_hashes</c>.</summary>
    private const int PartLength = 4;

    /// <summary>Length of a hash prefix in bytes.</summary>
    private const int PrefixLength = 7;

    /// <summary>Partitions searched per statement.</summary>
    private const int PagesMax = 32;

    private volatile bool _isFullyIndexed;
    private int _isIndexing;

    /// <summary>
    /// Returns the block with a hash, or null. Searches the newest parts first, because most lookups are for recent blocks.
    /// </summary>
    public async Task<StoredBlock?> FindAsync(NpgsqlConnection connection, Hash32 hash)
    {
        byte[] prefix = hash.Bytes[..PrefixLength].ToArray();
        long? part = long.MaxValue;
        while ((part = await NextAsync(connection, part.Value, prefix).ConfigureAwait(false)) is { } at)
        {
            long first = at * PartLength;
            if (await FindAsync(connection, first, first + PartLength - 1, hash).ConfigureAwait(false) is { } block) return block;
        }

        if (_isFullyIndexed) return null;
        IReadOnlyList<long> old = await partitions.ListAsync(connection, "NOT hashed").ConfigureAwait(false);
        _isFullyIndexed = old.Count == 0;
        StoredBlock? found = null;
        foreach (long[] some in old.Chunk(PagesMax))
        {
            found = await FindAsync(connection, some[^1], some[0], hash).ConfigureAwait(false);
            if (found is not null) break;
        }

        if (!_isFullyIndexed) await IndexPartitionAsync(connection, old[0]).ConfigureAwait(false);
        return found;
    }

    /// <summary>Deletes the hashes of the lowest part, if all its partitions were dropped.</summary>
    /// <returns>False if they were not.</returns>
    public async Task<bool> PruneAsync(NpgsqlConnection connection) => 0 < await connection.ExecuteAsync($"""
        DELETE FROM opsync_hashes WHERE chain_id = $1 AND part = (
          SELECT min(part) FROM opsync_hashes WHERE chain_id = $1)
          AND part NOT IN (SELECT page / {PartLength} FROM opsync_pages WHERE chain_id = $1)
        """, chain).ConfigureAwait(false);

    /// <summary>Returns the block with a hash if it is in these partitions. Each partition has its own hash index.</summary>
    private async Task<StoredBlock?> FindAsync(NpgsqlConnection connection, long firstPage, long lastPage, Hash32 hash)
    {
        List<StoredBlock> found = await connection.ListAsync($"""
            SELECT {PostgresBlockStore.Columns} FROM opsync_blocks b
            WHERE b.chain_id = $1 AND b.number BETWEEN $2 AND $3 AND b.hash = $4 LIMIT 1
            """,
            PostgresBlockStore.Read, chain, partitions.FirstOf(firstPage), partitions.LastOf(lastPage), hash.ToArray())
            .ConfigureAwait(false);
        return found.FirstOrDefault();
    }

    /// <summary>Returns the next lower part that may contain the block.</summary>
    /// <remarks>The limit in the inner query makes the server check the parts one by one and stop at the first match.</remarks>
    private async Task<long?> NextAsync(NpgsqlConnection connection, long below, byte[] prefix) =>
        await connection.ScalarAsync($"""
            SELECT p.part FROM (
              SELECT DISTINCT page / {PartLength} AS part FROM opsync_pages WHERE chain_id = $1 ORDER BY part DESC) p, LATERAL (
              SELECT FROM opsync_hashes h WHERE h.chain_id = $1 AND h.part = p.part AND h.prefix = $3 LIMIT 1) found
            WHERE p.part < $2 ORDER BY p.part DESC LIMIT 1
            """, chain, below, prefix).ConfigureAwait(false) as long?;

    /// <summary>
    /// Indexes the hashes of a partition that predates the table, unless this or another process is already doing so.
    /// </summary>
    private async Task IndexPartitionAsync(NpgsqlConnection connection, long page)
    {
        if (Interlocked.Exchange(ref _isIndexing, 1) == 1) return;
        try
        {
            await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
            int claimed = await connection.ExecuteAsync("""
                UPDATE opsync_pages SET hashed = true WHERE chain_id = $1 AND page IN (
                  SELECT page FROM opsync_pages WHERE chain_id = $1 AND page = $2 AND NOT hashed FOR UPDATE SKIP LOCKED)
                """, chain, page).ConfigureAwait(false);
            if (claimed == 0) return;
            await connection.ExecuteAsync($"""
                INSERT INTO opsync_hashes (chain_id, part, prefix)
                SELECT chain_id, $2, substr(hash, 1, {PrefixLength}) FROM opsync_blocks
                WHERE chain_id = $1 AND number BETWEEN $3 AND $4
                """, chain, page / PartLength, partitions.FirstOf(page), partitions.LastOf(page)).ConfigureAwait(false);
            await transaction.CommitAsync().ConfigureAwait(false);
        }
        catch (PostgresException e) when (PostgresFaults.IsUnwritable(e))
        {
            // The partition is searched directly until the server is writable again.
        }
        finally
        {
            Volatile.Write(ref _isIndexing, 0);
        }
    }
}
