using Npgsql;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Postgres;

/// <summary>The reorg log, stored in the table <c>opsync_reorganisations</c>.</summary>
internal static class PostgresReorgLog
{
    /// <summary>Records a reorg in the transaction that performs it.</summary>
    public static async Task RecordAsync(NpgsqlConnection connection, long chain, StoredReorg? change)
    {
        if (change is not { } c) return;

        // Serialize inserts, so that a reader resuming from a sequence number cannot miss a lower one that commits later. The
        // lock is released with the transaction.
        await connection.ExecuteAsync("""
            WITH turn AS MATERIALIZED (SELECT pg_advisory_xact_lock(hashtextextended('opsync_reorganisations', $1)))
            INSERT INTO opsync_reorganisations (chain_id, first, parent, left_number, left_hash, taken_number, taken_hash)
            SELECT $1, $2, $3, $4, $5, $6, $7 FROM turn
            """,
            chain, (long)c.First, c.Parent.ToArray(), (long)c.OldHead.Number, c.OldHead.Hash.ToArray(), (long)c.NewHead.Number,
            c.NewHead.Hash.ToArray()).ConfigureAwait(false);
        await connection.ExecuteAsync("""
            DELETE FROM opsync_reorganisations WHERE chain_id = $1 AND sequence <= (
              SELECT sequence FROM opsync_reorganisations WHERE chain_id = $1 ORDER BY sequence DESC OFFSET $2 LIMIT 1)
            """, chain, StoredReorg.KeptMax).ConfigureAwait(false);
    }

    /// <summary>Returns the reorgs after a sequence number, in order.</summary>
    public static Task<List<StoredReorg>> ReadAsync(NpgsqlConnection connection, long chain, long after) =>
        connection.ListAsync("""
            SELECT sequence, first, parent, left_number, left_hash, taken_number, taken_hash
            FROM opsync_reorganisations WHERE chain_id = $1 AND sequence > $2 ORDER BY sequence
            """,
            static r => new StoredReorg(r.GetInt64(0), r.UInt64(1), r.Hash(2), r.Block(3), r.Block(5)), chain, after);
}
