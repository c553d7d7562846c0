using Npgsql;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Postgres;

/// <summary>The receipts of one chain in PostgreSQL. Owned by the block store, whose connections it uses.</summary>
/// <remarks>Thread-safe; other processes may write to the same chain concurrently.</remarks>
public sealed class PostgresReceiptStore : PostgresStore, IReceiptStore
{
    /// <summary>Selects the total size of the receipts of chain $1.</summary>
    internal const string SizeSql = "SELECT coalesce(sum(bytes), 0)::bigint FROM opsync_receipt_sections WHERE chain_id = $1";

    private readonly long _chain;

    internal PostgresReceiptStore(PostgresDatabase database, ChainIdentity chain)
        : base(database, chain.ChainId) => _chain = unchecked((long)chain.ChainId);

    public async ValueTask AppendAsync(IReadOnlyList<StoredReceipts> items, ulong head, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(items.Count, StoreRules.CountMax);
        if (items.Count == 0) return;

        // Lock in a fixed order, sections first, so that two processes cannot deadlock.
        (StoredReceipts Item, byte[] Packed)[] rows =
            [.. items.OrderBy(static i => i.Block.Number).Select(static i => (i, ReceiptPacking.Pack(i.List.Span)))];
        await WriteAsync(
            async connection =>
            {
                await using NpgsqlBatch batch = new(connection);
                batch.Add(
                    """
                    INSERT INTO opsync_receipt_sections AS s SELECT $1, section, 0, 0 FROM unnest($2::bigint[]) section
                    ON CONFLICT (chain_id, section) DO UPDATE SET blocks = s.blocks
                    """,
                    _chain, rows.Select(static r => (long)r.Item.Block.Number >> ReceiptRules.SectionShift).Distinct().ToArray());
                foreach ((StoredReceipts item, byte[] packed) in rows)
                {
                    batch.Add(
                        $"""
                        WITH added AS (
                          INSERT INTO opsync_receipts (chain_id, number, hash, head, size, transactions, list)
                          VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT DO NOTHING RETURNING octet_length(list) AS bytes)
                        INSERT INTO opsync_receipt_sections AS s SELECT $1, $2 >> {ReceiptRules.SectionShift}, 1, bytes FROM added
                        ON CONFLICT (chain_id, section) DO UPDATE SET blocks = s.blocks + 1, bytes = s.bytes + excluded.bytes
                        """,
                        _chain, (long)item.Block.Number, item.Block.Hash.ToArray(), (long)head, item.List.Length,
                        item.Transactions.Select(ReceiptRules.Prefix).Distinct().ToArray(), packed);
                }

                return await batch.ExecuteNonQueryAsync().ConfigureAwait(false);
            },
            cancellationToken).ConfigureAwait(false);
    }

    public async ValueTask<IReadOnlyList<byte[]?>> ReadAsync(
        IReadOnlyList<BlockId> blocks, long bytesMax, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(blocks.Count, StoreRules.CountMax);
        byte[]?[] lists = new byte[]?[blocks.Count];
        List<(int Place, byte[]? List)> found = await ListAsync(
            """
            SELECT place::integer, size, CASE WHEN before = 0 OR before + size <= $4 THEN list END FROM (
              SELECT w.place, r.size, r.list, sum(r.size) OVER (ORDER BY w.place) - r.size AS before
              FROM unnest($2::bigint[], $3::bytea[]) WITH ORDINALITY AS w (number, hash, place)
              JOIN opsync_receipts r ON r.chain_id = $1 AND r.number = w.number AND r.hash = w.hash) f
            """,
            static r => (r.GetInt32(0) - 1, r.IsDBNull(2) ? [] : ReceiptPacking.Unpack(r.Bytes(2), r.GetInt32(1))),
            cancellationToken,
            _chain, blocks.Select(static b => (long)b.Number).ToArray(), blocks.Select(static b => b.Hash.ToArray()).ToArray(),
            bytesMax)
            .ConfigureAwait(false);
        foreach ((int place, byte[]? list) in found) lists[place] = list;
        return lists;
    }

    public async ValueTask<IReadOnlyList<BlockId>> FindAsync(Hash32 transaction, CancellationToken cancellationToken) =>
        await ListAsync(
            $"""
            SELECT number, hash FROM opsync_receipts WHERE chain_id = $1 AND transactions @> ARRAY[$2]::integer[]
            ORDER BY number DESC LIMIT {ReceiptRules.FoundMax}
            """,
            static r => r.Block(0), cancellationToken, _chain, ReceiptRules.Prefix(transaction)).ConfigureAwait(false);

    public async ValueTask DeleteAsync(ulong blocksBelow, ulong fetchedBelow, CancellationToken cancellationToken)
    {
        foreach ((string column, ulong below) in ((string, ulong)[])[("number", blocksBelow), ("head", fetchedBelow)])
        {
            long end = (long)Math.Min(below, StoreRules.NumberMax);
            if (end == 0) continue;
            while (await WriteAsync(c => DeleteAsync(c, column, end), cancellationToken).ConfigureAwait(false)
                >= ReceiptRules.StepLength)
            {
            }
        }
    }

    public async ValueTask<long> SizeFromAsync(ulong number, CancellationToken cancellationToken)
    {
        long first = (long)Math.Min(number, StoreRules.NumberMax);
        long section = first >> ReceiptRules.SectionShift;
        return (long)(await ReadAsync(
            c => c.ScalarAsync(
                """
                SELECT (coalesce((SELECT sum(bytes) FROM opsync_receipt_sections WHERE chain_id = $1 AND section > $2), 0)
                  + coalesce((SELECT sum(octet_length(list)) FROM opsync_receipts
                    WHERE chain_id = $1 AND number >= $3 AND number <= $4), 0))::bigint
                """,
                _chain, section, first, first | ((1L << ReceiptRules.SectionShift) - 1)),
            cancellationToken).ConfigureAwait(false))!;
    }

    /// <returns>Rows deleted.</returns>
    private async Task<long> DeleteAsync(
        NpgsqlConnection connection, string column, long end) => (long)(await connection.ScalarAsync(
        $"""
        WITH gone AS (
          DELETE FROM opsync_receipts WHERE chain_id = $1 AND (number, hash) IN (
            SELECT number, hash FROM opsync_receipts WHERE chain_id = $1 AND {column} < $2
            ORDER BY {column} LIMIT {ReceiptRules.StepLength}
            FOR UPDATE SKIP LOCKED)
          RETURNING number >> {ReceiptRules.SectionShift} AS section, octet_length(list) AS bytes),
        counted AS (
          UPDATE opsync_receipt_sections s SET blocks = s.blocks - g.blocks, bytes = s.bytes - g.bytes
          FROM (SELECT section, count(*) AS blocks, sum(bytes) AS bytes FROM gone GROUP BY section) g
          WHERE s.chain_id = $1 AND s.section = g.section)
        SELECT count(*) FROM gone
        """,
        _chain, end).ConfigureAwait(false))!;
}
