using OpSync.Codec.Primitives;
using OpSync.Storage.Schema;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Sqlite;

/// <summary>The single write connection of receipts.db. Used only on the writer thread.</summary>
/// <remarks>Commits are not synced: receipts lost in a power failure are fetched again.</remarks>
internal sealed class ReceiptWriter : IDisposable
{
    private readonly Database _database;
    private readonly WalSizeLimiter _wal;
    private readonly FreePageReclaimer _freePages;
    private readonly Statement _has;
    private readonly Statement _insert;
    private readonly Statement _count;
    private readonly Statement _lead;
    private readonly Statement _lowest;
    private readonly Statement _oldest;
    private readonly Statement _delete;
    private readonly Statement _discount;

    public ReceiptWriter(string file, StorageOptions options)
    {
        _database = Database.OpenWriter(file, options.BusyTimeout);
        _wal = new WalSizeLimiter(_database, options);
        _freePages = new FreePageReclaimer(_database);
        try
        {
            ReceiptSchema.Definition.Check(_database);
            _database.Execute($"""
                PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA temp_store = MEMORY; PRAGMA cache_size = -16384;
                PRAGMA wal_autocheckpoint = {options.CheckpointBytes / ReceiptSchema.Definition.PageSize};
                PRAGMA journal_size_limit = {options.CheckpointBytes};
                """);
            ReceiptSchema.Definition.Migrate(_database);
            _has = _database.Prepare("SELECT 1 FROM receipts WHERE number = ?1 AND hash = ?2");
            _insert = _database.Prepare("INSERT INTO receipts (number, hash, head, size, list) VALUES (?1, ?2, ?3, ?4, ?5)");
            _count = _database.Prepare("""
                INSERT INTO sections VALUES (?1, 1, ?2)
                ON CONFLICT DO UPDATE SET blocks = blocks + 1, bytes = bytes + excluded.bytes
                """);
            _lead = _database.Prepare("INSERT OR IGNORE INTO transactions VALUES (?1, ?2, ?3)");
            _lowest = _database.Prepare(
                "SELECT id, number, length(list), 0 FROM receipts WHERE number < ?1 ORDER BY number LIMIT ?2");
            _oldest = _database.Prepare("SELECT id, number, length(list), head FROM receipts ORDER BY id LIMIT ?1");
            _delete = _database.Prepare("DELETE FROM receipts WHERE id = ?1");
            _discount = _database.Prepare("UPDATE sections SET blocks = blocks - 1, bytes = bytes - ?2 WHERE section = ?1");
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _wal.Dispose();
        _database.Dispose();
        _freePages.Dispose();
    }

    public int Append(IReadOnlyList<StoredReceipts> items, ulong head)
    {
        int added = _database.Transact(() => items.Count(i => Append(i, head)));
        _wal.Enforce();
        return added;
    }

    /// <summary>Deletes one batch of expired receipts.</summary>
    /// <returns>True if there may be more.</returns>
    public bool Delete(ulong blocksBelow, ulong fetchedBelow)
    {
        int count = _database.Transact(() =>
        {
            HashSet<(long Id, long Number, long Bytes)> gone =
            [
                .. Some(_lowest.Bind(1, (long)blocksBelow).Bind(2, ReceiptRules.StepLength)).Select(static r => r.Row),
                .. Some(_oldest.Bind(1, ReceiptRules.StepLength)).TakeWhile(r => r.Head < fetchedBelow).Select(static r => r.Row),
            ];
            foreach ((long id, long number, long bytes) in gone)
            {
                _delete.Bind(1, id).Run();
                _discount.Bind(1, number >> ReceiptRules.SectionShift).Bind(2, bytes).Run();
            }

            if (gone.Count > 0)
            {
                _database.Execute("""
                    DELETE FROM transactions WHERE section IN (SELECT section FROM sections WHERE blocks = 0);
                    DELETE FROM sections WHERE blocks = 0
                    """);
            }
            return gone.Count;
        });
        _wal.Enforce();
        if (count < ReceiptRules.StepLength) _freePages.Release();
        return count >= ReceiptRules.StepLength;
    }

    private static List<((long Id, long Number, long Bytes) Row, ulong Head)> Some(Statement select) =>
        select.List(static r => ((r.Int64(0), r.Int64(1), r.Int64(2)), r.UInt64(3)));

    private bool Append(StoredReceipts item, ulong head)
    {
        BlockId block = item.Block;
        if (_has.Bind(1, (long)block.Number).Bind(2, block.Hash.Bytes).Any()) return false;
        byte[] packed = ReceiptPacking.Pack(item.List.Span);
        _insert.Bind(1, (long)block.Number).Bind(2, block.Hash.Bytes).Bind(3, (long)head)
            .Bind(4, item.List.Length).Bind(5, packed).Run();
        long section = (long)block.Number >> ReceiptRules.SectionShift;
        _count.Bind(1, section).Bind(2, packed.Length).Run();
        foreach (Hash32 transaction in item.Transactions)
            _lead.Bind(1, section).Bind(2, ReceiptRules.Prefix(transaction)).Bind(3, (long)block.Number).Run();
        return true;
    }
}
