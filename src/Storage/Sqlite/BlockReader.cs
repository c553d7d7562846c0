using OpSync.Codec.Primitives;
using OpSync.Storage.Payloads;
using OpSync.Storage.Schema;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Sqlite;

/// <summary>A reading connection of blocks.db with its prepared statements. Used by one reader thread.</summary>
internal sealed class BlockReader : IDisposable
{
    /// <summary>Maximum attempts before a payload counts as lost. An attempt fails if its file is deleted concurrently.</summary>
    private const int AttemptsMax = 5;

    private readonly Database _database;
    private readonly PayloadFiles _files;
    private BlockQueries _queries;

    public BlockReader(string file, PayloadFiles files, StorageOptions options)
    {
        _files = files;
        _database = Database.OpenReader(file, options.BusyTimeout);
        try
        {
            BlockSchema.Definition.Check(_database);
            _database.Execute("PRAGMA query_only = 1; PRAGMA cache_size = -4096");
            _queries = new BlockQueries(_database);
        }
        catch
        {
            _database.Dispose();
            throw;
        }
    }

    public void Dispose() => _database.Dispose();

    public StoredBlock? Get(ulong number, TrustRank rankMin, BlockBufferScope? buffers = null) =>
        Single(() => _queries.ByNumber.Bind(1, (long)number).Bind(2, (long)rankMin), buffers);

    public StoredBlock? Get(Hash32 hash)
    {
        // Entries move from the old index to the new one, so search in that order to miss none.
        return Find(static q => q.ByOldHash) ?? Find(static q => q.ByHash);

        StoredBlock? Find(Func<BlockQueries, Statement?> query) =>
            Single(() => query(_queries)?.Bind(1, StoreRules.Prefix(hash)).Bind(2, hash.Bytes), null);
    }

    public CanonicalEntry? GetCanonical(ulong number) => _queries.Canonical.Bind(1, (long)number)
        .First<CanonicalEntry?>(r => new CanonicalEntry(number, r.Hash(0), (TrustRank)r.Int64(1)));

    public BlockId? GetHead(TrustRank rankMin) => _queries.Head.Bind(1, (long)rankMin).First<BlockId?>(static r => r.Block(0));

    public IReadOnlyList<StoredBlock> Read(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax, BlockBufferScope? buffers,
            CancellationToken cancellationToken) => ReadWithRetry(() =>
    {
        List<StoredBlock> blocks = [];
        PayloadBatch payloads = new(_files);
        long bytes = 0;
        ulong next = range.First;
        Statement rows = _queries.Range;
        try
        {
            rows.Bind(1, (long)range.First).Bind(2, (long)range.Last);
            while (blocks.Count < countMax && rows.Step() && rows.UInt64(0) == next
                && rows.Int64(BlockQueries.RankColumn) >= (long)rankMin
                && (blocks is not [.., var below] || rows.Hash(2) == below.Hash))
            {
                cancellationToken.ThrowIfCancellationRequested();
                bytes += LengthOf(rows);
                if (blocks.Count > 0 && bytes > bytesMax) break;
                blocks.Add(Current(rows, buffers, payloads));
                next++;
            }

            payloads.Read();
            return blocks;
        }
        finally
        {
            rows.Reset();
        }
    });

    public IReadOnlyList<BlockLink> ReadLinks(BlockRange range, TrustRank rankMin)
    {
        List<BlockLink> links = _queries.Links.Bind(1, (long)range.First).Bind(2, (long)range.Last).Bind(3, (long)rankMin)
            .List(static r => new BlockLink(r.Block(0), r.Hash(2)));
        return BlockLink.TakeLinked(links, range.First);
    }

    public IReadOnlyList<Hash32> ReadAncestors(BlockId block, int countMax)
    {
        List<BlockLink> links = _queries.AllLinks.Bind(1, (long)block.Number - countMax).Bind(2, (long)block.Number)
            .List(static r => new BlockLink(r.Block(0), r.Hash(2)));
        return BlockLink.TraceAncestors(links, block);
    }

    public IReadOnlyList<StoredHeader> ReadHeaders(ulong from, TrustRank rankMin, int countMax)
    {
        if (_queries.Headers is not { } rows) return [];
        List<StoredHeader> headers = rows.Bind(1, (long)from).Bind(2, countMax).Bind(3, (long)rankMin)
            .List(static r => new StoredHeader(r.Block(0), r.Hash(2), r.Blob(3).ToArray()));
        return [.. headers.TakeWhile((h, i) => h.Id.Number == from - (ulong)i)];
    }

    public IReadOnlyList<BlockRun> GetRuns(BlockRange range, TrustRank rankMin, CancellationToken cancellationToken)
    {
        List<Run> runs = _queries.Runs.Bind(1, (long)range.First).Bind(2, (long)range.Last).Bind(3, (long)rankMin).List(r =>
        {
            cancellationToken.ThrowIfCancellationRequested();
            return Clip(Run.Read(r), range);   // inside the read, so that it sees the same snapshot
        });
        List<BlockRun> joined = [];
        foreach (Run run in runs)
        {
            if (joined is [.., var below] && run.First == below.Range.Last + 1 && run.Parent == below.LastHash)
                joined[^1] = below with { Range = new BlockRange(below.Range.First, run.Last), LastHash = run.Hash };
            else
                joined.Add(new BlockRun(new BlockRange(run.First, run.Last), run.Hash, run.Parent));
        }

        return joined;
    }

    public IReadOnlyList<StoredReorg> ReadChanges(long after) => _queries.Changes is { } rows
        ? rows.Bind(1, after).List(static r => new StoredReorg(r.Int64(0), r.UInt64(1), r.Hash(2), r.Block(3), r.Block(5)))
        : [];

    public long Count() => _database.Scalar(_queries.Count);

    /// <summary>Bytes of all payloads.</summary>
    public long Size() => _database.Scalar(_queries.Size);

    /// <summary>
    /// Returns the lowest height from which all blocks fit in the given size. Scans only the blocks below it, which will be
    /// pruned.
    /// </summary>
    /// <remarks>
    /// Returns 0 while inline payloads from an older version are being moved, because their size is only an estimate.
    /// </remarks>
    public ulong FindCut(long bytes, CancellationToken cancellationToken)
    {
        long excess = Size() - bytes;
        ulong cut = 0;
        if (excess <= 0 || _queries.Lengths is not { } rows || _database.Scalar(BlockQueries.IsMoving) == 1) return cut;
        try
        {
            while (excess > 0 && rows.Step())
            {
                cancellationToken.ThrowIfCancellationRequested();
                excess -= rows.Int64(1);
                cut = rows.UInt64(0) + 1;
            }

            return cut;
        }
        finally
        {
            rows.Reset();
        }
    }

    public string? CheckIntegrity() => new BlockStoreIntegrityCheck(_database, _files).Run();

    /// <summary>Reads a block whose wire bytes are stored inline in the row.</summary>
    /// <param name="row">Starts with number, hash, parent, timestamp, signature and wire.</param>
    /// <param name="buffers">Provides the buffer for the wire bytes; null to allocate one.</param>
    public static StoredBlock Inline(Statement row, BlockBufferScope? buffers = null)
    {
        ReadOnlySpan<byte> wire = row.Blob(5);
        Memory<byte> copy = Take(wire.Length, buffers);
        wire.CopyTo(copy.Span);
        return Create(row, copy);
    }

    private static StoredBlock Create(Statement row, ReadOnlyMemory<byte> wire) => new(
        row.UInt64(0), row.Hash(1), row.Hash(2), row.UInt64(3), wire, row.IsNull(4) ? null : row.Blob(4).ToArray());

    private static Memory<byte> Take(int length, BlockBufferScope? buffers) =>
        buffers?.Take(length) ?? GC.AllocateUninitializedArray<byte>(length);

    private static int LengthOf(Statement row) => row.Int64(6) == 0 ? row.Length(5) : (int)row.Int64(8);

    /// <summary>Returns the block of a row. Its bytes are filled in when the payload batch is read.</summary>
    private static StoredBlock Current(Statement row, BlockBufferScope? buffers, PayloadBatch payloads)
    {
        PayloadLocation location = new((int)row.Int64(6), row.Int64(7), (int)row.Int64(8));
        if (location.File == 0)
            return row.Length(5) > 0 ? Inline(row, buffers) : throw new PayloadGoneException("The payload was moved to a file.");
        Memory<byte> wire = Take(location.Length, buffers);
        payloads.Add(location, wire);
        return Create(row, wire);
    }

    private StoredBlock? Single(Func<Statement?> bind, BlockBufferScope? buffers) => ReadWithRetry(() =>
    {
        if (bind() is not { } row) return null;
        PayloadBatch payload = new(_files);
        try
        {
            StoredBlock? block = row.Step() ? Current(row, buffers, payload) : null;
            payload.Read();
            return block;
        }
        finally
        {
            row.Reset();
        }
    });

    /// <summary>Runs a read, and retries it on the latest commit if a payload has moved.</summary>
    private T ReadWithRetry<T>(Func<T> read)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return read();
            }
            catch (IOException e) when (attempt < AttemptsMax && (e is PayloadGoneException || _queries.IsOld))
            {
                if (_queries.IsOld) _queries = new BlockQueries(_database);   // a writer has brought the file up to date
            }
        }
    }

    private Run Clip(Run run, BlockRange range)
    {
        if (run.First < range.First) run = run with { First = range.First, Parent = Link(range.First).Parent };
        if (run.Last > range.Last) run = run with { Last = range.Last, Hash = Link(range.Last).Hash };
        return run;
    }

    private (Hash32 Hash, Hash32 Parent) Link(ulong number) =>
        _queries.Link.Bind(1, (long)number).First<(Hash32, Hash32)?>(static r => (r.Hash(0), r.Hash(1)))
        ?? throw Run.WithoutRow(_database, number);
}
