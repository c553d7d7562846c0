using OpSync.Codec.Primitives;
using OpSync.Storage.Schema;

namespace OpSync.Storage.Sqlite;

/// <summary>A reading connection of receipts.db with its prepared statements. Used by one reader thread.</summary>
internal sealed class ReceiptReader : IDisposable
{
    private readonly Database _database;
    private readonly Statement _get;
    private readonly Statement _find;
    private readonly Statement _above;
    private readonly Statement _part;

    public ReceiptReader(string file, StorageOptions options)
    {
        _database = Database.OpenReader(file, options.BusyTimeout);
        try
        {
            ReceiptSchema.Definition.Check(_database);
            _database.Execute("PRAGMA query_only = 1; PRAGMA cache_size = -8192");
            _get = _database.Prepare("SELECT size, list FROM receipts WHERE number = ?1 AND hash = ?2");
            _find = _database.Prepare($"""
                SELECT r.number, r.hash FROM sections s CROSS JOIN transactions t CROSS JOIN receipts r
                WHERE t.section = s.section AND t.prefix = ?1 AND r.number = t.number
                ORDER BY r.number DESC LIMIT {ReceiptRules.FoundMax}
                """);
            _above = _database.Prepare("SELECT sum(bytes) FROM sections WHERE section > ?1");
            _part = _database.Prepare("SELECT sum(length(list)) FROM receipts WHERE number >= ?1 AND number < ?2");
        }
        catch
        {
            _database.Dispose();
            throw;
        }
    }

    public void Dispose() => _database.Dispose();

    public IReadOnlyList<byte[]?> Read(IReadOnlyList<BlockId> blocks, long bytesMax)
    {
        byte[]?[] lists = new byte[]?[blocks.Count];
        long bytes = 0;
        for (int i = 0; i < lists.Length; i++)
        {
            lists[i] = _get.Bind(1, (long)blocks[i].Number).Bind(2, blocks[i].Hash.Bytes).First(row =>
            {
                int size = (int)row.Int64(0);
                if (bytes > 0 && bytes + size > bytesMax) return [];
                bytes += size;
                return ReceiptPacking.Unpack(row.Blob(1), size);
            });
        }

        return lists;
    }

    public IReadOnlyList<BlockId> Find(Hash32 transaction) =>
        _find.Bind(1, ReceiptRules.Prefix(transaction)).List(static r => r.Block(0));

    public long SizeFrom(ulong number)
    {
        long section = (long)number >> ReceiptRules.SectionShift;
        long above = _above.Bind(1, section).First(static r => r.Int64(0));
        return above
            + _part.Bind(1, (long)number).Bind(2, (section + 1) << ReceiptRules.SectionShift).First(static r => r.Int64(0));
    }
}
