using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>Writes with the SQL statements of a version 0.1.0 silo, which may run against a newer schema.</summary>
internal sealed class ReleasedWriter(NpgsqlConnection connection, PostgresPartitions pages, long chain)
{
    public async Task AppendAsync(IReadOnlyList<AppendItem> items)
    {
        while (true)
        {
            await pages.EnsureAsync(connection, items.Select(i => i.Block.Number));
            try
            {
                await TryAppendAsync([.. items.OrderBy(i => i.Block.Number)]);
                return;
            }
            catch (PostgresException e) when (PostgresFaults.IsPartitionMissing(e))
            {
                pages.InvalidateCache();
            }
        }
    }

    public async Task RaiseAsync(BlockRange range, TrustRank rank) => await connection.ExecuteAsync(
        "UPDATE opsync_canonical SET rank = $4 WHERE chain_id = $1 AND number BETWEEN $2 AND $3 AND rank < $4",
        chain, (long)range.First, (long)range.Last, (short)rank);

    public async Task DeleteBelowAsync(long number)
    {
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync();
        List<long> heights = await connection.ListAsync("""
            WITH lowest AS MATERIALIZED (
              SELECT number FROM opsync_canonical WHERE chain_id = $1 AND number < $2 ORDER BY number LIMIT $3 FOR UPDATE)
            DELETE FROM opsync_canonical c USING lowest WHERE c.chain_id = $1 AND c.number < $2 AND c.number = lowest.number
            RETURNING c.number
            """, r => r.GetInt64(0), chain, number, 1_024);
        if (heights.Count == 0) return;
        await connection.ExecuteAsync(
            "DELETE FROM opsync_blocks WHERE chain_id = $1 AND number = ANY ($2) AND number BETWEEN $3 AND $4",
            chain, heights.ToArray(), heights.Min(), heights.Max());
        await transaction.CommitAsync();
    }

    private async Task TryAppendAsync(AppendItem[] items)
    {
        long[] numbers = [.. items.Select(i => (long)i.Block.Number)];
        short[] ranks = [.. items.Select(i => (short)i.Rank)];
        int[] lengths = [.. items.Select(i => i.Block.Wire.Length)];
        byte[][] hashes = [.. items.Select(i => i.Block.Hash.ToArray())];
        byte[][] parents = [.. items.Select(i => i.Block.ParentHash.ToArray())];
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync();
        await connection.ExecuteAsync(
            "CREATE TEMPORARY TABLE IF NOT EXISTS opsync_incoming (LIKE opsync_blocks INCLUDING STORAGE) ON COMMIT DELETE ROWS");
        await connection.ExecuteAsync("""
            INSERT INTO opsync_canonical AS c (chain_id, number, rank, length, hash, parent)
            SELECT $1, n.* FROM unnest($2, $3, $4, $5, $6) AS n (number, rank, length, hash, parent) ORDER BY n.number
            ON CONFLICT (chain_id, number) DO UPDATE SET rank = c.rank WHERE false RETURNING number
            """, chain, numbers, ranks, lengths, hashes, parents);
        await connection.ExecuteAsync("""
            INSERT INTO opsync_incoming (chain_id, number, timestamp, hash, parent, wire)
            SELECT $1, n.* FROM unnest($2, $3, $4, $5, $6) AS n (number, timestamp, hash, parent, wire)
            """, chain, numbers, items.Select(i => (long)i.Block.Timestamp).ToArray(), hashes, parents,
            items.Select(i => i.Block.WireArray).ToArray());
        await connection.ExecuteAsync("""
            INSERT INTO opsync_blocks (chain_id, number, timestamp, hash, parent, signature, wire)
            SELECT chain_id, number, timestamp, hash, parent, signature, wire FROM opsync_incoming
            ON CONFLICT DO NOTHING RETURNING number, hash
            """);
        // That version selects the heights to replace in code. Here the last condition does it.
        await connection.ExecuteAsync("""
            UPDATE opsync_canonical c SET rank = n.rank, length = n.length, hash = n.hash, parent = n.parent
            FROM unnest($2, $3, $4, $5, $6) AS n (number, rank, length, hash, parent)
            WHERE c.chain_id = $1 AND c.number = n.number AND c.number BETWEEN $7 AND $8 AND c.rank < n.rank
            """, chain, numbers, ranks, lengths, hashes, parents, numbers[0], numbers[^1]);
        await transaction.CommitAsync();
    }
}
