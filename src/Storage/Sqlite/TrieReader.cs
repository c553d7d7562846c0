using OpSync.Codec.Primitives;
using OpSync.Storage.Schema;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Sqlite;

/// <summary>A reading connection of trie.db with its prepared statements. Used by one reader thread.</summary>
internal sealed class TrieReader : IDisposable
{
    /// <summary>All items whose hash has prefix ?1. CROSS JOIN fixes the order: level by level, then the few entries, then their
    /// rows.</summary>
    public const string Search =
        "hash_levels l CROSS JOIN hash_index h CROSS JOIN items i WHERE h.level = l.level AND h.prefix = ?1 AND i.id = h.item";

    private readonly Database _database;
    private readonly Statement _item;
    private readonly Statement _any;
    private readonly Statement _roots;

    public TrieReader(string file, StorageOptions options)
    {
        _database = Database.OpenReader(file, options.BusyTimeout);
        try
        {
            TrieSchema.Definition.Check(_database);
            _database.Execute("PRAGMA query_only = 1; PRAGMA cache_size = -8192");
            _item = _database.Prepare($"SELECT i.bytes FROM {Search} AND i.hash = ?2 LIMIT 1");
            _any = _database.Prepare($"SELECT 1 FROM {Search} AND i.hash = ?2 LIMIT 1");
            _roots = _database.Prepare("SELECT number, block, root FROM roots WHERE whole = ?1 ORDER BY number, block");
        }
        catch
        {
            _database.Dispose();
            throw;
        }
    }

    public void Dispose() => _database.Dispose();

    public IReadOnlyList<byte[]?> Get(IReadOnlyList<Hash32> hashes) =>
        Each(_item, hashes, static row => row.Blob(0).ToArray());

    public IReadOnlyList<bool> Has(IReadOnlyList<Hash32> hashes) => Each(_any, hashes, static _ => true);

    public IReadOnlyList<StateRoot> GetRoots(bool isComplete) =>
        _roots.Bind(1, isComplete ? 1 : 0).List(static r => new StateRoot(r.Block(0), r.Hash(2)));

    public string? CheckIntegrity()
    {
        if (_database.CheckStructure() is { } damage) return damage;
        long items = _database.Scalar("SELECT count(*) FROM items");
        long entries = _database.Scalar("SELECT sum(entries) FROM hash_levels");
        long matched = _database.Scalar("""
            SELECT count(*) FROM hash_levels l CROSS JOIN hash_index h CROSS JOIN items i
            WHERE h.level = l.level AND i.id = h.item
            """);
        return items == entries && items == matched
            ? null
            : $"{items} items have {matched} entries in the hash index, which counts {entries}";
    }

    /// <summary>Looks up all hashes in one snapshot.</summary>
    private IReadOnlyList<T?> Each<T>(Statement search, IReadOnlyList<Hash32> hashes, Func<Statement, T> read)
    {
        _database.Execute("BEGIN");
        try
        {
            return [.. hashes.Select(h => search.Bind(1, StoreRules.Prefix(h)).Bind(2, h.Bytes).First(read))];
        }
        finally
        {
            _database.Execute("COMMIT");
        }
    }
}
