using System.Diagnostics;
using OpSync.Codec.Primitives;
using OpSync.Storage.Payloads;
using OpSync.Storage.Schema;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Sqlite;

/// <summary>
/// The single write connection of blocks.db, and the writer of its payload files. Used only on the writer thread.
/// </summary>
/// <remarks>
/// A group of blocks costs one flush, of its payload file. The index commit is not synced, because after a power loss the index
/// is recovered from the payload file. Any change that is not recorded in a payload file is synced, along with all earlier
/// commits.
/// </remarks>
internal sealed class BlockWriter : IDisposable
{
    /// <summary>Adds a row of <c>blocks</c>; see <see cref="Bind"/>.</summary>
    public const string InsertBlock = """
        INSERT INTO blocks (id, number, hash, parent, timestamp, signature, wire, file, place, length)
        VALUES (?1, ?2, ?3, ?4, ?5, ?6, x'', ?7, ?8, ?9)
        """;

    private readonly Database _database;
    private readonly WalSizeLimiter _wal;
    private readonly PayloadFiles _files;
    private readonly PayloadWriter _payloads;
    private readonly FileTable _table;
    private readonly CanonicalTable _canonical;
    private readonly PayloadCompactor _compactor;
    private readonly FreePageReclaimer _freePages;
    private readonly HashIndex _hashes;
    private readonly LegacyHashIndex _legacyHashes;
    private readonly Statement _insertBlock;
    private readonly Statement _addSignature;
    private readonly Statement _insertHeader;
    private readonly Statement _lowest;
    private readonly Statement _bytesBelow;
    private readonly Statement _hashesBelow;
    private readonly Action<DiskStep, int>? _beforeStep;
    private readonly SortedSet<int> _unwanted = [];   // files removed from the index but not yet deleted
    private bool _isDurable;   // whether the open transaction is synced
    private long _appendedBytes;   // of the group
    private bool _needsIndexSync;   // the group made changes that its payload file does not record
    private long _nextId;

    public BlockWriter(string file, PayloadFiles files, StorageOptions options)
    {
        _files = files;
        _beforeStep = options.BeforeStep;
        FlushLog(file);
        _database = Database.OpenWriter(file, options.BusyTimeout);
        _wal = new WalSizeLimiter(_database, options);
        _freePages = new FreePageReclaimer(_database);
        try
        {
            BlockSchema.Definition.Check(_database);
            _database.Execute($"""
                PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA temp_store = MEMORY; PRAGMA cache_size = -16384;
                PRAGMA wal_autocheckpoint = {options.CheckpointBytes / BlockSchema.Definition.PageSize};
                PRAGMA journal_size_limit = {options.CheckpointBytes};
                """);
            BlockSchema.Definition.Migrate(_database);
            if (_beforeStep is { } step)
                _database.BeforeCommit(() => step(_isDurable ? DiskStep.DurableCommit : DiskStep.Commit, 0));
            if (options.PageCountMax > 0) _database.Execute($"PRAGMA max_page_count = {options.PageCountMax}");
            _payloads = new PayloadWriter(
                files, options, _database.Scalar("SELECT value FROM meta WHERE name = 'files_id'"));
            _nextId = 1 + _database.Scalar("SELECT max(id) FROM blocks");
            _insertBlock = _database.Prepare(InsertBlock);
            _addSignature = _database.Prepare("UPDATE blocks SET signature = ?2 WHERE id = ?1 AND signature IS NULL");
            _insertHeader = _database.Prepare("INSERT INTO headers (block, rlp) VALUES (?1, ?2)");
            _lowest = _database.Prepare("SELECT number FROM canonical WHERE number < ?1 ORDER BY number LIMIT ?2");
            _bytesBelow = _database.Prepare("""
                SELECT file, sum(length) FROM blocks WHERE file > 0 AND id IN (
                  SELECT block FROM canonical WHERE number < ?1 UNION ALL SELECT block FROM side WHERE number < ?1)
                GROUP BY file
                """);
            _hashesBelow = _database.Prepare("""
                SELECT id, hash FROM blocks WHERE id IN (
                  SELECT block FROM canonical WHERE number < ?1 UNION ALL SELECT block FROM side WHERE number < ?1)
                """);
            _hashes = new HashIndex(_database, options.HashLevelLength);
            _legacyHashes = new LegacyHashIndex(_database, _hashes);
            _table = new FileTable(_database);
            _canonical = new CanonicalTable(_database);
            _compactor = new PayloadCompactor(_database, _table, _payloads);
            TransactDurably(() =>
            {
                _canonical.FillRuns();
                return 0;
            });
            Recover();
            IsCompacted = !_compactor.HasWork && !_freePages.HasMany
                && _database.Scalar("SELECT EXISTS (SELECT 1 FROM old_hashes)") == 0;
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>
    /// True if there is nothing to compact and no space to reclaim. An older version or an interrupted prune leaves such work.
    /// </summary>
    public bool IsCompacted { get; }

    public void Dispose()
    {
        _wal.Dispose();
        _compactor?.Dispose();
        _payloads?.Dispose();
        _database.Dispose();
        _freePages.Dispose();
    }

    /// <summary>Binds the values of <see cref="InsertBlock"/>.</summary>
    public static Statement Bind(Statement insert, long id, StoredBlock block, PayloadLocation place)
    {
        if (block.Signature is null) insert.BindNull(6);
        else insert.Bind(6, block.Signature);
        return insert.Bind(1, id).Bind(2, (long)block.Number).Bind(3, block.Hash.Bytes).Bind(4, block.ParentHash.Bytes)
            .Bind(5, unchecked((long)block.Timestamp)).Bind(7, place.File).Bind(8, place.Offset).Bind(9, place.Length);
    }

    public IReadOnlyList<AppendResult> Append(IReadOnlyList<AppendItem> items)
    {
        AppendResult[] results = new AppendResult[items.Count];
        long started = Stopwatch.GetTimestamp();
        try
        {
            Commit(
                () =>
                {
                    // Blocks arrive in any order. Storing them by height lets them be read together.
                    foreach (int i in Enumerable.Range(0, results.Length).OrderBy(i => items[i].Block.Number))
                        results[i] = Append(items[i], _payloads.Add);
                    _payloads.Write();
                });
            _payloads.Commit();
        }
        finally
        {
            _payloads.Drop();
        }

        // A new signature or rank for an existing block is recorded only in the index.
        if (_needsIndexSync) TransactDurably(Flush);
        StorageMetrics.CommitDuration.Record(Stopwatch.GetElapsedTime(started).TotalSeconds);
        StorageMetrics.BlocksStored.Add(results.Count(static r => r.Inserted));
        _wal.Enforce();
        return results;
    }

    /// <inheritdoc cref="CanonicalTable.RaiseRank"/>
    public BlockId? RaiseRank(BlockId from, TrustRank rank, ulong first, int countMax) =>
        Change(() => _canonical.RaiseRank(from, rank, first, countMax));

    /// <inheritdoc cref="CanonicalTable.LowerRank"/>
    public bool LowerRank(BlockRange range, TrustRank most, int countMax) =>
        Change(() => _canonical.LowerRank(range, most, countMax));

    /// <inheritdoc cref="CanonicalTable.Repoint"/>
    public bool Repoint(IReadOnlyList<BlockId> blocks, TrustRank rank) => Change(() => _canonical.Repoint(blocks, rank));

    /// <summary>
    /// Deletes up to <paramref name="countMax"/> heights below <paramref name="number"/> with all their blocks.
    /// </summary>
    /// <returns>Blocks deleted, and whether more remain.</returns>
    public (long Deleted, bool More) PruneBelow(ulong number, int countMax)
    {
        (long Deleted, bool More, List<int> Files) pruned = TransactDurably(() =>
        {
            List<ulong> heights = _lowest.Bind(1, (long)number).Bind(2, countMax).List(static r => r.UInt64(0));
            if (heights.Count == 0) return (0, false, []);
            ulong end = heights[^1] + 1;
            foreach ((int file, long bytes) in _bytesBelow.Bind(1, (long)end).List(static r => ((int)r.Int64(0), r.Int64(1))))
                _table.RecordRemoval(file, bytes);
            _hashes.Load();
            foreach ((long id, Hash32 hash) in _hashesBelow.Bind(1, (long)end).List(static r => (r.Int64(0), r.Hash(1))))
                _hashes.Remove(StoreRules.Prefix(hash), id);
            _hashes.Save();
            long deleted = 0;
            foreach (string table in (string[])["canonical", "side"])
            {
                string gone = $"SELECT block FROM {table} WHERE number < {end}";
                _database.Execute($"DELETE FROM headers WHERE block IN ({gone})");
                _database.Execute($"DELETE FROM blocks WHERE id IN ({gone})");
                deleted += _database.Changes;
                _database.Execute($"DELETE FROM {table} WHERE number < {end}");
            }

            _canonical.Refresh(heights[0], heights[^1]);
            return (deleted, heights.Count == countMax, _table.DropEmpty(_payloads.File));
        });
        Delete(pruned.Files);
        _wal.Enforce();
        return (pruned.Deleted, pruned.More);
    }

    /// <summary>Runs one compaction step and reclaims the freed space.</summary>
    /// <param name="isPrune">
    /// True to compact only what a prune left behind. Migrating an older version's data may take hours.
    /// </param>
    /// <returns>False if there is nothing to move.</returns>
    public bool Compact(bool isPrune = false)
    {
        _freePages.Release();   // first, because a move needs space
        bool more = _compactor.Step(isPrune) || (!isPrune && _legacyHashes.Move());
        Delete(TransactDurably(() => _table.DropEmpty(_payloads.File)));
        _wal.Enforce();
        return more;
    }

    /// <summary>
    /// Indexes records that reached the payload files but not the index, and deletes files that the index no longer references.
    /// </summary>
    private void Recover()
    {
        List<(int File, long End)> known = _table.List();
        (int latest, long end) = known.Count > 0 ? known[^1] : default;
        foreach (IReadOnlyList<PayloadEntry> group in _payloads.ReadFrom(latest, end))
        {
            Commit(() =>
            {
                foreach (PayloadEntry entry in group) Append(entry.Item, (_, _) => entry.Location);
            });
        }

        HashSet<int> wanted = [.. known.Select(static k => k.File)];
        Delete([.. _files.List().Where(f => f < latest && !wanted.Contains(f))]);
    }

    /// <summary>
    /// Deletes these files and retries earlier failed deletions. Only a file's first failure throws, so that an undeletable file
    /// does not break every later prune.
    /// </summary>
    private void Delete(List<int> files)
    {
        int[] before = [.. _unwanted];
        _unwanted.UnionWith(files);
        foreach (int file in files.Concat(before))
        {
            try
            {
                _beforeStep?.Invoke(DiskStep.Delete, file);
                _files.Delete(file);
                _unwanted.Remove(file);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException && before.Contains(file))
            {
                // The next call retries.
            }
        }
    }

    /// <summary>
    /// Syncs the WAL. A killed process may have left unsynced commits, and this process builds on them and deletes files based on
    /// them.
    /// </summary>
    private void FlushLog(string file)
    {
        if (!Database.HasLog(file)) return;
        _beforeStep?.Invoke(DiskStep.FlushLog, 0);
        DiskSync.Flush(file + "-wal");
    }

    /// <summary>Commits a group of appended blocks to the index. The payloads are durable before the commit.</summary>
    private void Commit(Action append)
    {
        _canonical.DiscardChanges();
        _needsIndexSync = false;
        _appendedBytes = 0;
        _database.Transact(() =>
        {
            _hashes.Load();
            append();
            _hashes.Save();
            _canonical.Refresh();
            if (_payloads.File > 0) _table.RecordAppend(_payloads.File, _payloads.End, _appendedBytes);
        });
    }

    private AppendResult Append(AppendItem item, Func<StoredBlock, TrustRank, PayloadLocation> place)
    {
        (StoredBlock block, TrustRank requestedRank) = item;
        (CanonicalRow Row, long Id)? existing = _canonical.Find(block.Number);
        Placement put = CanonicalAppendRules.Place(
            block.Hash, block.ParentHash, requestedRank, existing?.Row,
            block.Number == 0 ? null : _canonical.Find(block.Number - 1)?.Row,
            _canonical.Find(block.Number + 1)?.Row);
        if (existing is not { } row)
        {
            _canonical.Insert(block.Id, block.ParentHash, put.Rank, Insert(block, place(block, requestedRank)));
            return new AppendResult(block.Id, Inserted: true, put.Conflict, put.Replaced);
        }

        long id = row.Row.Hash == block.Hash ? row.Id : _canonical.FindSide(block.Id);
        bool isKnown = id != 0;
        if (isKnown) AddSignature(id, block);
        else id = Insert(block, place(block, requestedRank));
        if (put.IsCanonical)
        {
            if (row.Row.Hash == block.Hash) _canonical.SetRank(block.Number, put.Rank);
            else _canonical.Point(block.Id, block.ParentHash, put.Rank, id);
            _needsIndexSync |= isKnown;
        }
        else if (!isKnown)
        {
            _canonical.AddSide(block.Id, id);
        }

        return new AppendResult(block.Id, !isKnown, put.Conflict, put.Replaced);
    }

    private long Insert(StoredBlock block, PayloadLocation place)
    {
        long id = _nextId++;
        Bind(_insertBlock, id, block, place).Run();
        _hashes.Add(StoreRules.Prefix(block.Hash), id);
        if (block.Header is not null) _insertHeader.Bind(1, id).Bind(2, block.Header).Run();
        _appendedBytes += place.Length;
        return id;
    }

    private void AddSignature(long id, StoredBlock block)
    {
        if (block.Signature is null) return;
        _addSignature.Bind(1, id).Bind(2, block.Signature).Run();
        _needsIndexSync |= _database.Changes > 0;
    }

    private T Change<T>(Func<T> change)
    {
        _canonical.DiscardChanges();
        T result = TransactDurably(change);
        _wal.Enforce();
        return result;
    }

    /// <summary>Runs a transaction that is durable when this returns, with all that were committed before.</summary>
    private T TransactDurably<T>(Func<T> work)
    {
        _database.Execute("PRAGMA synchronous = FULL");
        _isDurable = true;
        try
        {
            return _database.Transact(work);
        }
        finally
        {
            _isDurable = false;
            _database.Execute("PRAGMA synchronous = NORMAL");
        }
    }

    /// <summary>Makes a dummy write, because SQLite syncs the WAL only for a commit that changes something.</summary>
    private int Flush()
    {
        _database.Execute("UPDATE meta SET value = value + 1 WHERE name = 'flushes'");
        return 0;
    }
}
