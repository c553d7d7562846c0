using Npgsql;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Postgres;

/// <summary>
/// The write statements for the block tables. Each first locks rows of <c>opsync_canonical</c> in ascending order and then the
/// chain, so any number of processes can write to one chain.
/// </summary>
internal static class PostgresBlockWriter
{
    /// <summary>Rows read at a time during a reorg; nearly always enough for all of them.</summary>
    private const int RowsMax = 1_024;

    private const string SelectRows = "SELECT number, hash, parent, rank FROM opsync_canonical WHERE chain_id = $1";

    /// <summary>
    /// Acquires the chain lock, which serializes changes to the canonical chain. Rows read after it remain valid until the
    /// transaction ends.
    /// </summary>
    private const string LockChain = "SELECT opsync_lock_chain($1)";

    /// <summary>
    /// Follows <c>INSERT INTO table</c>. Inserts the missing heights and returns them. The no-op update locks the other rows
    /// without writing new row versions.
    /// </summary>
    private const string ClaimRows = """
        AS c (chain_id, number, rank, length, hash, parent)
        SELECT $1, n.* FROM unnest($2, $3, $4, $5, $6) AS n (number, rank, length, hash, parent) ORDER BY n.number
        ON CONFLICT (chain_id, number) DO UPDATE SET rank = c.rank WHERE false RETURNING number
        """;

    /// <summary>Stores a group in one transaction. The results are durable.</summary>
    public static async Task<AppendResult[]> AppendAsync(NpgsqlConnection connection, long chain, AppendGroup group)
    {
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        (HashSet<BlockId> inserted, Dictionary<ulong, CanonicalRow> existing) = group.Blocks.Count == 1
            ? await InsertOneAsync(connection, chain, group).ConfigureAwait(false)
            : await InsertManyAsync(connection, chain, group).ConfigureAwait(false);

        (AppendResult[] results, List<AppendGroup.Claim> changes) = group.Resolve(existing, inserted);
        StoredBlock[] signed = [.. group.Blocks.Where(b => b.Signature is not null && !inserted.Contains(b.Id))];
        if (changes.Count > 0 || signed.Length > 0)
        {
            await using NpgsqlBatch batch = new(connection);
            (ulong first, ulong last) = group.Span;
            if (changes.Count > 0)
            {
                batch.Add("""
                    UPDATE opsync_canonical c SET rank = n.rank, length = n.length, hash = n.hash, parent = n.parent
                    FROM unnest($2, $3, $4, $5, $6) AS n (number, rank, length, hash, parent)
                    WHERE c.chain_id = $1 AND c.number = n.number AND c.number BETWEEN $7 AND $8
                    """, [chain, .. Claims(changes), (long)first, (long)last]);
            }
            if (signed.Length > 0)
            {
                batch.Add("""
                    UPDATE opsync_blocks b SET signature = n.signature FROM unnest($2, $3, $4) AS n (number, hash, signature)
                    WHERE b.chain_id = $1 AND b.number = n.number AND b.hash = n.hash AND b.signature IS NULL AND b.number BETWEEN $5 AND $6
                    """,
                    chain, Numbers(signed, b => b.Number), Hashes(signed, b => b.Hash), signed.Select(b => b.Signature).ToArray(),
                    (long)first, (long)last);
            }
            await batch.ExecuteNonQueryAsync().ConfigureAwait(false);
        }
        await transaction.CommitAsync().ConfigureAwait(false);
        StorageMetrics.BlocksStored.Add(inserted.Count);
        return results;
    }

    /// <summary>Raises the rank of a short span in one statement, if readers see all of it and it links to the anchor.</summary>
    /// <remarks>No block becomes visible, so the locks on the rows suffice.</remarks>
    /// <returns>False, with no changes, for any other span.</returns>
    public static async Task<bool> TryRaiseLinkedAsync(NpgsqlConnection connection, long chain, Anchor anchor, ulong first) =>
        await connection.ScalarAsync($"""
            WITH locked AS MATERIALIZED ({SelectRows} AND number BETWEEN $2 AND $3 ORDER BY number FOR UPDATE),
            checked AS MATERIALIZED (
              SELECT count(*) = $3 - $2 + 1 AS linked FROM (
                SELECT hash, rank, lead(parent, 1, $4) OVER (ORDER BY number) AS expected FROM locked) l
              WHERE hash = expected AND rank >= $6),
            raised AS (
              UPDATE opsync_canonical c SET rank = $5 FROM locked, checked
              WHERE checked.linked AND locked.rank < $5 AND c.chain_id = $1 AND c.number BETWEEN $2 AND $3
                AND c.number = locked.number)
            SELECT linked FROM checked
            """, chain, (long)first, (long)anchor.Number, anchor.Hash.ToArray(), (short)anchor.Rank, (short)TrustRank.Signed)
            .ConfigureAwait(false) is true;

    /// <summary>
    /// Raises the rank of up to <paramref name="countMax"/> linked blocks, from <paramref name="from"/> downward.
    /// </summary>
    /// <returns>The next block to continue from; null at the end of the linked blocks or the span.</returns>
    public static async Task<BlockId?> RaiseRankAsync(
        NpgsqlConnection connection, long chain, BlockId from, TrustRank rank, ulong first, int countMax)
    {
        ulong lowest = from.Number - first < (ulong)countMax ? first : from.Number - (ulong)countMax + 1;
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        RankPropagation raise = new(from, lowest);
        foreach ((ulong number, CanonicalRow row) in Enumerable.Reverse(await LockRowsAsync(
            connection, chain, (long)lowest - (lowest > 0 ? 1 : 0), (long)from.Number + (from.Number < long.MaxValue ? 1 : 0),
            int.MaxValue).ConfigureAwait(false)))
        {
            if (!raise.Visit(number, row)) break;
        }

        if (raise.Reached is not { } reached) return null;
        await connection.ExecuteAsync(
            "UPDATE opsync_canonical SET rank = $4 WHERE chain_id = $1 AND number BETWEEN $2 AND $3 AND rank < $4 AND rank >= $5",
            chain, (long)reached, (long)from.Number, (short)rank, (short)raise.RankMin).ConfigureAwait(false);
        await transaction.CommitAsync().ConfigureAwait(false);
        return lowest > first ? raise.Next : null;
    }

    /// <summary>Lowers the rank of a span of blocks.</summary>
    /// <returns>How many had a higher one.</returns>
    public static async Task<int> LowerRankAsync(NpgsqlConnection connection, long chain, BlockRange range, TrustRank most)
    {
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        List<(BlockId Block, CanonicalRow Row)> lowered = await connection.ListAsync("""
            WITH locked AS MATERIALIZED (
              SELECT number, hash, parent, rank FROM opsync_canonical
              WHERE chain_id = $1 AND number BETWEEN $2 AND $3 AND rank > $5 AND rank < $6 ORDER BY number FOR UPDATE)
            UPDATE opsync_canonical c SET rank = $4 FROM locked
            WHERE c.chain_id = $1 AND c.number BETWEEN $2 AND $3 AND c.number = locked.number AND c.rank > $5 AND c.rank < $6
            RETURNING locked.number, locked.hash, locked.parent, locked.rank
            """,
            static r => (r.Block(0), Row(r).Row), chain, (long)range.First, (long)range.Last, (short)most,
            (short)Math.Max((int)most, (int)TrustRank.Caller), (short)TrustRank.Finalized).ConfigureAwait(false);

        if (most < TrustRank.Signed)
        {
            lowered.Sort(static (a, b) => b.Block.Number.CompareTo(a.Block.Number));
            await PostgresReorgLog.RecordAsync(connection, chain, StoredReorg.FromLowered(lowered)).ConfigureAwait(false);
        }

        await transaction.CommitAsync().ConfigureAwait(false);
        return lowered.Count;
    }

    /// <summary>
    /// Deletes the lowest heights below <paramref name="number"/>, at most <paramref name="countMax"/>, with all their blocks.
    /// </summary>
    /// <returns>Blocks deleted, and whether more remain.</returns>
    public static async Task<(long Deleted, bool More)> DeleteBelowAsync(
        NpgsqlConnection connection, long chain, long number, int countMax)
    {
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        List<long> heights = await connection.ListAsync("""
            WITH lowest AS MATERIALIZED (
              SELECT number FROM opsync_canonical WHERE chain_id = $1 AND number < $2 ORDER BY number LIMIT $3 FOR UPDATE)
            DELETE FROM opsync_canonical c USING lowest WHERE c.chain_id = $1 AND c.number < $2 AND c.number = lowest.number
            RETURNING c.number
            """, static r => r.GetInt64(0), chain, number, countMax).ConfigureAwait(false);
        if (heights.Count == 0) return (0, false);
        long deleted = await connection.ExecuteAsync(
            "DELETE FROM opsync_blocks WHERE chain_id = $1 AND number = ANY ($2) AND number BETWEEN $3 AND $4",
            chain, heights.ToArray(), heights.Min(), heights.Max()).ConfigureAwait(false);
        await transaction.CommitAsync().ConfigureAwait(false);
        return (deleted, heights.Count == countMax);
    }

    /// <summary>Locks the rows of a span, ascending, and then the chain. Reads the rows after that.</summary>
    private static async Task<List<(ulong Number, CanonicalRow Row)>> LockRowsAsync(
        NpgsqlConnection connection, long chain, long first, long last, int countMax)
    {
        const string span = $"{SelectRows} AND number BETWEEN $2 AND $3 ORDER BY number LIMIT $4";
        await using NpgsqlBatch batch = new(connection);
        batch.Add($"SELECT count(*) FROM ({span} FOR UPDATE) locked", chain, first, last, countMax);
        batch.Add(LockChain, chain);
        batch.Add(span, chain, first, last, countMax);
        await using NpgsqlDataReader reader = await batch.ExecuteReaderAsync().ConfigureAwait(false);
        await reader.NextResultAsync().ConfigureAwait(false);
        await reader.NextResultAsync().ConfigureAwait(false);
        return await reader.ListAsync(Row).ConfigureAwait(false);
    }

    private static (ulong Number, CanonicalRow Row) Row(NpgsqlDataReader row) =>
        (row.UInt64(0), new CanonicalRow(row.Hash(1), row.Hash(2), (TrustRank)row.GetInt16(3)));

    /// <summary>Takes all locks and inserts a block in one round trip, because the tip arrives one block at a time.</summary>
    private static async Task<Insertion> InsertOneAsync(NpgsqlConnection connection, long chain, AppendGroup group)
    {
        StoredBlock block = group.Blocks[0];
        await using NpgsqlBatch batch = new(connection);

        // Each step reads the result of the previous one, which orders the locks.
        batch.Add($"""
            WITH claimed AS (INSERT INTO opsync_canonical {ClaimRows}),
            locked AS MATERIALIZED ({LockChain}, count(*) FROM claimed),
            inserted AS (
              INSERT INTO opsync_blocks ({PostgresBlockUploader.Columns})
              SELECT $1, $7, $8, $9, $10, $11::bytea, $12::bytea, $13 FROM locked ON CONFLICT DO NOTHING RETURNING number)
            SELECT EXISTS (SELECT FROM claimed), EXISTS (SELECT FROM inserted)
            """,
            [
                chain, .. Claims(group.Claims), (long)block.Number, unchecked((long)block.Timestamp), block.Hash.ToArray(),
                block.ParentHash.ToArray(), block.Signature ?? (object)DBNull.Value, block.Header ?? (object)DBNull.Value,
                block.Wire,
            ]);
        AddRowQuery(batch, chain, group, claimed: []);
        await using NpgsqlDataReader reader = await batch.ExecuteReaderAsync().ConfigureAwait(false);
        (bool isClaimed, bool isInserted) =
            (await reader.ListAsync(static r => (r.GetBoolean(0), r.GetBoolean(1))).ConfigureAwait(false))[0];
        return new Insertion(
            isInserted ? [block.Id] : [], await ReadExistingAsync(reader, isClaimed ? [block.Number] : []).ConfigureAwait(false));
    }

    /// <summary>
    /// Locks the heights, uploads the blocks, and only then locks the chain, so that writers of other heights upload in parallel.
    /// </summary>
    /// <remarks>
    /// No other writer adds or deletes blocks at a locked height. The upload therefore waits for none, not even for an older silo
    /// that inserts its blocks while it holds the chain lock.
    /// </remarks>
    private static async Task<Insertion> InsertManyAsync(NpgsqlConnection connection, long chain, AppendGroup group)
    {
        HashSet<ulong> claimed = await LockHeightsAsync(connection, chain, group).ConfigureAwait(false);
        IReadOnlyList<StoredBlock> missing = claimed.Count == group.Claims.Count
            ? group.Blocks
            : await FindMissingAsync(connection, chain, group).ConfigureAwait(false);
        HashSet<BlockId> inserted = await PostgresBlockUploader.InsertAsync(connection, chain, missing).ConfigureAwait(false);

        await using NpgsqlBatch batch = new(connection);
        batch.Add(LockChain, chain);
        AddRowQuery(batch, chain, group, claimed);
        await using NpgsqlDataReader reader = await batch.ExecuteReaderAsync().ConfigureAwait(false);
        await reader.NextResultAsync().ConfigureAwait(false);
        return new Insertion(inserted, await ReadExistingAsync(reader, claimed).ConfigureAwait(false));
    }

    /// <summary>Locks the rows of a group's heights, but not the chain.</summary>
    /// <returns>The heights that had no row.</returns>
    private static async Task<HashSet<ulong>> LockHeightsAsync(NpgsqlConnection connection, long chain, AppendGroup group)
    {
        await using NpgsqlBatch batch = new(connection);

        // All sessions lock the tables in one order, which starts with this one.
        batch.Add("LOCK TABLE ONLY opsync_canonical IN ROW EXCLUSIVE MODE");

        // Others may wait for these heights, so a frozen process keeps them no longer than it would keep the chain lock.
        batch.Add("SET LOCAL idle_in_transaction_session_timeout = '5s'");

        // An insert into the parent table would fire the trigger that locks the chain.
        batch.Add($"INSERT INTO {PostgresPartitions.CanonicalOf(chain)} {ClaimRows}", [chain, .. Claims(group.Claims)]);
        await using NpgsqlDataReader reader = await batch.ExecuteReaderAsync().ConfigureAwait(false);
        return [.. await reader.ListAsync(static r => r.UInt64(0)).ConfigureAwait(false)];
    }

    /// <summary>Returns the group's blocks that are not stored. Call this while their heights are locked.</summary>
    private static async Task<List<StoredBlock>> FindMissingAsync(NpgsqlConnection connection, long chain, AppendGroup group)
    {
        (ulong first, ulong last) = group.Span;
        HashSet<BlockId> stored =
        [
            .. await connection.ListAsync(
                "SELECT number, hash FROM opsync_blocks WHERE chain_id = $1 AND number = ANY ($2) AND number BETWEEN $3 AND $4",
                static r => r.Block(0), chain, Numbers(group.Claims, c => c.Block.Number), (long)first, (long)last)
                .ConfigureAwait(false),
        ];
        return [.. group.Blocks.Where(b => !stored.Contains(b.Id))];
    }

    /// <summary>
    /// Adds the query for the rows at and beside a group's heights. As a separate statement, it sees what other writers committed
    /// before the chain lock was granted.
    /// </summary>
    /// <param name="claimed">Heights that this transaction has inserted, and need not read.</param>
    private static void AddRowQuery(NpgsqlBatch batch, long chain, AppendGroup group, HashSet<ulong> claimed)
    {
        long[] heights = [.. group.Heights.Where(n => !claimed.Contains((ulong)n))];
        (ulong lowest, ulong highest) = group.Span;
        batch.Add(
            $"{SelectRows} AND number = ANY ($2) AND number BETWEEN $3 AND $4", chain, heights,
            (long)lowest - 1, (long)highest + (highest < long.MaxValue ? 1 : 0));
    }

    private static async Task<Dictionary<ulong, CanonicalRow>> ReadExistingAsync(
        NpgsqlDataReader reader, HashSet<ulong> claimed) =>
        (await reader.ListAsync(Row).ConfigureAwait(false)).Where(r => !claimed.Contains(r.Number)).ToDictionary();

    /// <summary>Makes stored blocks canonical, all or none.</summary>
    public static async Task<bool> RepointAsync(
        NpgsqlConnection connection, long chain, IReadOnlyList<BlockId> blocks, TrustRank rank)
    {
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        object[] named =
            [chain, Numbers(blocks, b => b.Number), Hashes(blocks, b => b.Hash), (long)blocks[0].Number, (long)blocks[^1].Number];
        List<(BlockId Block, Hash32 Parent)> linked = await connection.ListAsync("""
            SELECT b.number, b.hash, b.parent FROM opsync_blocks b, unnest($2, $3) AS n (number, hash)
            WHERE b.chain_id = $1 AND b.number BETWEEN $4 AND $5 AND b.number = n.number AND b.hash = n.hash ORDER BY b.number
            """, static r => (r.Block(0), r.Hash(2)), named).ConfigureAwait(false);

        if (linked.Count != blocks.Count) return false;
        CanonicalSwitch change = new(linked, rank);
        for (long from = (long)change.From; ;)
        {
            List<(ulong Number, CanonicalRow Row)> rows =
                await LockRowsAsync(connection, chain, from, long.MaxValue, RowsMax).ConfigureAwait(false);
            if (!rows.TrueForAll(r => change.Visit(r.Number, r.Row)) || rows.Count < RowsMax) break;
            from = (long)rows[^1].Number + 1;
        }

        if (!change.IsAllowed) return false;
        await connection.ExecuteAsync("""
            UPDATE opsync_canonical c SET rank = $6, length = octet_length(b.wire), hash = b.hash, parent = b.parent
            FROM opsync_blocks b, unnest($2, $3) AS n (number, hash)
            WHERE c.chain_id = $1 AND c.number BETWEEN $4 AND $5 AND n.number = c.number
              AND b.chain_id = $1 AND b.number BETWEEN $4 AND $5 AND b.number = c.number AND b.hash = n.hash
            """, [.. named, (short)rank]).ConfigureAwait(false);

        if (change.Doubted is { } below)
            await SetRankAsync(connection, chain, new BlockRange(below, below), TrustRank.Doubted).ConfigureAwait(false);
        if (change.Above is { } above) await SetRankAsync(connection, chain, above.Heights, above.Rank).ConfigureAwait(false);
        await PostgresReorgLog.RecordAsync(connection, chain, change.Change).ConfigureAwait(false);
        await transaction.CommitAsync().ConfigureAwait(false);
        return true;
    }

    private static Task SetRankAsync(NpgsqlConnection connection, long chain, BlockRange heights, TrustRank rank) =>
        connection.ExecuteAsync(
            "UPDATE opsync_canonical SET rank = $4 WHERE chain_id = $1 AND number BETWEEN $2 AND $3",
            chain, (long)heights.First, (long)heights.Last, (short)rank);

    /// <summary>Parameters 2 to 6 of the statements over claims.</summary>
    private static object[] Claims(IReadOnlyList<AppendGroup.Claim> claims) =>
    [
        Numbers(claims, c => c.Block.Number), claims.Select(c => (short)c.Rank).ToArray(),
        claims.Select(c => c.Block.Wire.Length).ToArray(),
        Hashes(claims, c => c.Block.Hash), Hashes(claims, c => c.Block.ParentHash),
    ];

    private static long[] Numbers<T>(IReadOnlyList<T> items, Func<T, ulong> number) => [.. items.Select(i => (long)number(i))];

    private static byte[][] Hashes<T>(IReadOnlyList<T> items, Func<T, Hash32> hash) => [.. items.Select(i => hash(i).ToArray())];

    /// <param name="Inserted">Blocks that were not stored before.</param>
    /// <param name="Existing">The rows at and beside the group's heights, except those that the group has added.</param>
    private readonly record struct Insertion(HashSet<BlockId> Inserted, Dictionary<ulong, CanonicalRow> Existing);
}
