using System.Diagnostics;
using OpSync.Codec.Primitives;
using OpSync.Storage.Schema;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Sqlite;

/// <summary>The one writing connection of trie.db. Lives on the writer thread.</summary>
internal sealed class TrieWriter : IDisposable
{
    private readonly Database _database;
    private readonly WalSizeLimiter _wal;
    private readonly FreePageReclaimer _freePages;
    private readonly Func<ReadOnlyMemory<byte>, IReadOnlyList<Hash32>> _childrenOf;
    private readonly HashIndex _index;
    private readonly Statement _same;
    private readonly Statement _insert;
    private readonly Statement _delete;
    private readonly Statement _addRoot;
    private readonly Statement _forgetRoot;
    private readonly Statement _roots;
    private readonly Statement _hasNode;
    private readonly Statement _older;
    private readonly Statement _isNeeded;
    private readonly Statement _need;
    private readonly Statement _met;

    public TrieWriter(string file, StorageOptions options, Func<ReadOnlyMemory<byte>, IReadOnlyList<Hash32>> childrenOf)
    {
        _childrenOf = childrenOf;
        _database = Database.OpenWriter(file, options.BusyTimeout);
        _wal = new WalSizeLimiter(_database, options);
        _freePages = new FreePageReclaimer(_database);
        try
        {
            TrieSchema.Definition.Check(_database);
            // As for the blocks. The cache holds the levels of the hash index that every commit changes.
            _database.Execute($"""
                PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA temp_store = MEMORY; PRAGMA cache_size = -32768;
                PRAGMA wal_autocheckpoint = {options.CheckpointBytes / TrieSchema.Definition.PageSize};
                PRAGMA journal_size_limit = {options.CheckpointBytes};
                """);
            TrieSchema.Definition.Migrate(_database);
            if (options.PageCountMax > 0) _database.Execute($"PRAGMA max_page_count = {options.PageCountMax}");

            _index = new HashIndex(_database, options.HashLevelLength);
            _same = _database.Prepare($"SELECT i.hash FROM {TrieReader.Search}");
            _insert = _database.Prepare("INSERT INTO items VALUES (?1, ?2, ?3, ?4, ?5)");
            _delete = _database.Prepare("DELETE FROM items WHERE id = ?1");
            _addRoot = _database.Prepare(
                "INSERT INTO roots VALUES (?1, ?2, ?3, ?4) ON CONFLICT DO UPDATE SET whole = max(whole, excluded.whole)");
            _roots = _database.Prepare("SELECT DISTINCT root FROM roots");
            _forgetRoot = _database.Prepare("DELETE FROM roots WHERE root = ?1");
            _hasNode = _database.Prepare($"SELECT 1 FROM {TrieReader.Search} AND i.hash = ?2");
            _older = _database.Prepare($"""
                SELECT id, kind, twin, hash, CASE kind WHEN 0 THEN bytes END FROM items
                WHERE id <= ?1 ORDER BY id DESC LIMIT {TrieSweep.StepLength}
                """);
            _isNeeded = _database.Prepare("SELECT 1 FROM needed WHERE prefix = ?1");
            _need = _database.Prepare("INSERT OR IGNORE INTO needed VALUES (?1)");
            _met = _database.Prepare("DELETE FROM needed WHERE prefix = ?1");
        }
        catch
        {
            _database.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _wal.Dispose();
        _database.Dispose();
        _freePages.Dispose();
    }

    /// <summary>Stores the items that are not stored yet.</summary>
    /// <returns>The number of new items.</returns>
    public int Append(IReadOnlyList<TrieItem> items)
    {
        long started = Stopwatch.GetTimestamp();
        int inserted = Change(() =>
        {
            if (!HasWanted) throw TrieRules.NothingWanted();
            _index.Load();
            long before = _database.Scalar("SELECT max(id) FROM items");
            long id = before;
            foreach (TrieItem item in items)
            {
                long prefix = StoreRules.Prefix(item.Hash);
                List<Hash32> similar = _same.Bind(1, prefix).List(static r => r.Hash(0));
                if (similar.Contains(item.Hash)) continue;
                _insert.Bind(1, ++id).Bind(2, (long)item.Kind).Bind(3, similar.Count > 0 ? 1 : 0).Bind(4, item.Hash.Bytes)
                    .Bind(5, item.Bytes.Span).Run();
                _index.Add(prefix, id);
            }
            _index.Save();
            return (int)(id - before);
        });
        StorageMetrics.CommitDuration.Record(Stopwatch.GetElapsedTime(started).TotalSeconds);
        return inserted;
    }

    public void SetRoot(StateRoot root, bool isComplete) => Change(() =>
    {
        bool hasNode = _hasNode.Bind(1, StoreRules.Prefix(root.Root)).Bind(2, root.Root.Bytes).Any();
        if (isComplete && !hasNode) throw TrieRules.NotStored(root);
        _addRoot.Bind(1, root.Root.Bytes).Bind(2, root.Block.Hash.Bytes).Bind(3, (long)root.Block.Number)
            .Bind(4, isComplete ? 1 : 0).Run();
        if (_database.Scalar("SELECT count(*) FROM roots") > TrieRules.RootsMax) throw TrieRules.TooManyRoots();
        EndSweep();
        return 0;
    });

    /// <summary>Removes roots and starts a sweep, unless one is already running for the same remaining roots.</summary>
    public void BeginSweep(IReadOnlyList<Hash32> forget) => Change(() =>
    {
        bool isKnown = _database.Scalar("SELECT count(*) FROM sweep") > 0;
        foreach (Hash32 root in forget)
        {
            _forgetRoot.Bind(1, root.Bytes).Run();
            if (_database.Changes > 0) isKnown = false;
        }
        if (isKnown || HasWanted) return 0;
        EndSweep();
        _database.Execute("INSERT INTO sweep SELECT max(id) FROM items HAVING max(id) IS NOT NULL");
        foreach (Hash32 root in _roots.List(static r => r.Hash(0))) _need.Bind(1, StoreRules.Prefix(root)).Run();
        return 0;
    });

    /// <summary>Processes the next items of a sweep. At the end of the sweep, reclaims the freed disk space.</summary>
    /// <returns>The number of items deleted, and the highest ID still to visit; 0 at the end.</returns>
    public (int Deleted, long Left) Sweep()
    {
        (int Deleted, long Left) step = SweepSome();
        if (step.Left == 0) _freePages.Release();
        return step;
    }

    private (int Deleted, long Left) SweepSome() => Change(() =>
    {
        long next = _database.Scalar("SELECT next FROM sweep");
        if (next == 0 || HasWanted) return (0, 0);
        List<TrieSweep.Item> items = Older(next);
        TrieSweep sweep = new(_childrenOf, _database.Scalar("SELECT count(*) FROM roots") > 0);
        foreach (TrieSweep.Item item in items) sweep.Visit(item, _isNeeded.Bind(1, item.Prefix).Any());

        _index.Load();
        foreach (TrieSweep.Item item in sweep.Dead.OrderBy(i => i.Prefix))   // in hash index order, for locality
        {
            _delete.Bind(1, item.Id).Run();
            _index.Remove(item.Prefix, item.Id);
        }
        _index.Save();
        foreach (long prefix in sweep.Visited) _met.Bind(1, prefix).Run();
        foreach (long prefix in sweep.Referenced) _need.Bind(1, prefix).Run();
        long left = items.Count == TrieSweep.StepLength ? items[^1].Id - 1 : 0;
        if (left > 0) _database.Execute($"UPDATE sweep SET next = {left}");
        else EndSweep();
        return (sweep.Dead.Count, left);
    });

    private bool HasWanted => _database.Scalar("SELECT 1 FROM roots WHERE whole = 0 LIMIT 1") != 0;

    /// <summary>Discards a sweep's marks, because it is complete or the roots have changed.</summary>
    private void EndSweep() => _database.Execute("DELETE FROM sweep; DELETE FROM needed");

    /// <summary>The next items of a sweep, the newest first.</summary>
    private List<TrieSweep.Item> Older(long next) => _older.Bind(1, next).List(static r => new TrieSweep.Item(
        r.Int64(0), StoreRules.Prefix(r.Hash(3)), (TrieItemKind)r.Int64(1), r.Int64(2) != 0, r.Blob(4).ToArray()));

    private T Change<T>(Func<T> work)
    {
        T result = _database.Transact(work);
        _wal.Enforce();
        return result;
    }
}
