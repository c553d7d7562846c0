using System.Diagnostics;
using Npgsql;
using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Postgres;

/// <summary>
/// The blocks of one chain in PostgreSQL. Opened through <see cref="PostgresDatabase"/>, whose connections it uses.
/// </summary>
/// <remarks>
/// Thread-safe. This process writes one group at a time; other processes may write to the same chain concurrently. If the
/// connection breaks, the group is retried from the start, and blocks that the first attempt committed are reported as already
/// stored.
/// </remarks>
public sealed class PostgresBlockStore : PostgresStore, IBlockStore
{
    /// <summary>Heights per commit of a long-running change, so that appends can run in between.</summary>
    private const int PageLength = 1_024;

    /// <summary>The runs of a range up to this length are computed from its rows, which is cheaper than merging.</summary>
    private const int ShortRangeMax = 64;

    /// <summary>Maximum attempts for an append whose partitions are dropped concurrently.</summary>
    private const int PartitionTries = 8;

    /// <summary>What <see cref="Read"/> reads of a row <c>b</c> of <c>opsync_blocks</c>.</summary>
    internal const string Columns = "b.number, b.hash, b.parent, b.timestamp, b.signature, b.wire";

    private readonly PostgresPartitions _partitions;
    private readonly long _chain;
    private readonly PostgresRuns _runs;
    private readonly PostgresHashes _hashes;
    private readonly SemaphoreSlim _runsGate = new(1);

    private PostgresBlockStore(PostgresDatabase database, ChainIdentity chain, PostgresPartitions partitions)
        : base(database, chain.ChainId)
    {
        _partitions = partitions;
        _chain = unchecked((long)chain.ChainId);
        _runs = new PostgresRuns(_chain, partitions);
        _hashes = new PostgresHashes(_chain, partitions);
        Receipts = new PostgresReceiptStore(database, chain);
        ChainId = chain.ChainId;
        GenesisHash = chain.GenesisHash;
    }

    public ulong ChainId { get; }

    public Hash32 GenesisHash { get; }

    public IReceiptStore Receipts { get; }

    /// <exception cref="ArgumentException">An item is malformed, or has rank <see cref="TrustRank.None"/>, or there are more than
    /// 4,096.</exception>
    /// <exception cref="StoreFullException">The server's disk is full; nothing of the group was stored.</exception>
    /// <exception cref="StoreUnavailableException">
    /// The server cannot be reached; the group may have been stored or not.
    /// </exception>
    public async ValueTask<IReadOnlyList<AppendResult>> AppendAsync(
        IReadOnlyList<AppendItem> items, CancellationToken cancellationToken)
    {
        StoreRules.Validate(items);
        if (items.Count == 0) return [];
        AppendGroup group = new(items);
        long started = Stopwatch.GetTimestamp();
        AppendResult[] results = await WriteAsync(connection => AppendAsync(connection, group), cancellationToken)
            .ConfigureAwait(false);
        StorageMetrics.CommitDuration.Record(Stopwatch.GetElapsedTime(started).TotalSeconds);
        return results;
    }

    /// <remarks>Skips runs that already have the rank.</remarks>
    public async ValueTask RaiseRankAsync(Anchor anchor, ulong first, CancellationToken cancellationToken)
    {
        if (anchor.Number > StoreRules.NumberMax || first > anchor.Number) return;
        bool isShort = anchor.Number - first < PageLength;
        if (isShort && await WriteAsync(
            c => PostgresBlockWriter.TryRaiseLinkedAsync(c, _chain, anchor, first), cancellationToken).ConfigureAwait(false))
        {
            return;
        }

        BlockId above = new(anchor.Number, anchor.Hash);
        IReadOnlyList<StoredRun> runs = await ReadRunsAsync(
            new BlockRange(first, anchor.Number), cancellationToken).ConfigureAwait(false);
        foreach (StoredRun run in runs.Reverse())
        {
            if (new BlockId(run.Range.Last, run.LastHash) != above || run.Rank == TrustRank.None) return;
            BlockId? next = run.Rank < anchor.Rank ? above : null;
            while (next is { } from)
            {
                next = await WriteAsync(
                    c => PostgresBlockWriter.RaiseRankAsync(c, _chain, from, anchor.Rank, run.Range.First, PageLength),
                    cancellationToken).ConfigureAwait(false);
            }

            if (run.Range.First == 0) return;
            above = new BlockId(run.Range.First - 1, run.FirstParent);
        }
    }

    public async ValueTask LowerRankAsync(BlockRange range, TrustRank most, CancellationToken cancellationToken)
    {
        if (!StoreRules.TryClip(range, out BlockRange clipped)) return;
        IReadOnlyList<StoredRun> runs = await ReadRunsAsync(clipped, cancellationToken).ConfigureAwait(false);
        foreach (StoredRun run in runs.Reverse())
        {
            if (run.Rank <= most || run.Rank is <= TrustRank.Caller or TrustRank.Finalized) continue;
            for (ulong left = run.Range.Count; left > 0;)
            {
                ulong last = run.Range.First + left - 1;
                left -= Math.Min(left, PageLength);
                BlockRange page = new(run.Range.First + left, last);
                await WriteAsync(
                    c => PostgresBlockWriter.LowerRankAsync(c, _chain, page, most), cancellationToken).ConfigureAwait(false);
            }
        }
    }

    public async ValueTask<bool> SetCanonicalAsync(
        IReadOnlyList<BlockId> blocks, TrustRank rank, CancellationToken cancellationToken) =>
        blocks.Count == 0
        || await WriteAsync(
            c => PostgresBlockWriter.RepointAsync(c, _chain, blocks, rank), cancellationToken).ConfigureAwait(false);

    public async ValueTask<IReadOnlyList<StoredReorg>> ReadChangesAsync(long after, CancellationToken cancellationToken) =>
        await ReadAsync(c => PostgresReorgLog.ReadAsync(c, _chain, after), cancellationToken).ConfigureAwait(false);

    public async ValueTask<StoredBlock?> GetAsync(ulong number, TrustRank rankMin, CancellationToken cancellationToken)
    {
        if (number > StoreRules.NumberMax) return null;
        List<StoredBlock> found = await ListAsync($"""
            SELECT {Columns} FROM opsync_canonical c
            JOIN opsync_blocks b ON b.chain_id = c.chain_id AND b.number = c.number AND b.hash = c.hash
            WHERE c.chain_id = $1 AND c.number = $2 AND b.chain_id = $1 AND b.number = $2 AND c.rank >= $3
            """, Read, cancellationToken, _chain, (long)number, (short)rankMin).ConfigureAwait(false);
        return found.FirstOrDefault();
    }

    public async ValueTask<StoredBlock?> GetAsync(Hash32 hash, CancellationToken cancellationToken) =>
        await ReadAsync(c => _hashes.FindAsync(c, hash), cancellationToken).ConfigureAwait(false);

    public async ValueTask<CanonicalEntry?> GetCanonicalAsync(ulong number, CancellationToken cancellationToken)
    {
        if (number > StoreRules.NumberMax) return null;
        List<CanonicalEntry> found = await ListAsync(
            "SELECT hash, rank FROM opsync_canonical WHERE chain_id = $1 AND number = $2",
            r => new CanonicalEntry(number, r.Hash(0), (TrustRank)r.GetInt16(1)), cancellationToken, _chain, (long)number)
            .ConfigureAwait(false);
        return found is [var entry] ? entry : null;
    }

    public async ValueTask<IReadOnlyList<CanonicalEntry>> GetCanonicalEntriesAsync(
        IReadOnlyList<ulong> numbers, CancellationToken cancellationToken) => await ListAsync(
        "SELECT number, hash, rank FROM opsync_canonical WHERE chain_id = $1 AND number = ANY ($2)",
        static r => new CanonicalEntry(r.UInt64(0), r.Hash(1), (TrustRank)r.GetInt16(2)), cancellationToken, _chain,
        numbers.Where(static n => n <= StoreRules.NumberMax).Select(static n => (long)n).ToArray()).ConfigureAwait(false);

    /// <remarks>
    /// Checks the highest rows first, and then their partition, which nearly always have the head. Computing the runs of the
    /// whole chain is slow on a freshly migrated database.
    /// </remarks>
    public async ValueTask<BlockId?> GetHeadAsync(TrustRank rankMin, CancellationToken cancellationToken)
    {
        if (await ReadAsync(_partitions.HighestAsync, cancellationToken).ConfigureAwait(false) is not { } page) return null;
        List<BlockId> top = await ListAsync($"""
            SELECT number, hash FROM (
              SELECT number, hash, rank FROM opsync_canonical WHERE chain_id = $1 AND number >= $2
              ORDER BY number DESC LIMIT {ShortRangeMax}) top
            WHERE rank >= $3 ORDER BY number DESC LIMIT 1
            """, static r => r.Block(0), cancellationToken, _chain, _partitions.FirstOf(page), (short)rankMin)
            .ConfigureAwait(false);
        if (top is [var head]) return head;

        foreach (ulong first in (ulong[])[(ulong)_partitions.FirstOf(page), 0])
        {
            IReadOnlyList<BlockRun> signedRuns = await GetRunsAsync(
                new BlockRange(first, StoreRules.NumberMax), rankMin, cancellationToken).ConfigureAwait(false);
            if (signedRuns is [.., BlockRun highest]) return new BlockId(highest.Range.Last, highest.LastHash);
        }

        return null;
    }

    public ValueTask<IReadOnlyList<StoredBlock>> ReadAsync(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax, CancellationToken cancellationToken) =>
        ReadAsync(range, rankMin, countMax, bytesMax, buffers: null, cancellationToken);

    public async ValueTask<IReadOnlyList<StoredBlock>> ReadAsync(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax,
        BlockBufferScope? buffers, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(countMax);
        if (!StoreRules.TryClip(range, out range)) return [];
        ulong last = range.Last - range.First < (ulong)countMax ? range.Last : range.First + (ulong)countMax - 1;
        BlockRange page = new(range.First, last);
        return await ReadAsync(c => PostgresPageQuery.ReadAsync(c, _chain, page, rankMin, bytesMax, buffers), cancellationToken)
            .ConfigureAwait(false);
    }

    public async ValueTask<IReadOnlyList<BlockLink>> ReadLinksAsync(
        BlockRange range, TrustRank rankMin, CancellationToken cancellationToken)
    {
        if (!StoreRules.TryClip(range, out range)) return [];
        List<BlockLink> links = await ListAsync("""
            SELECT number, hash, parent FROM opsync_canonical
            WHERE chain_id = $1 AND number BETWEEN $2 AND $3 AND rank >= $4 ORDER BY number
            """,
            static r => new BlockLink(r.Block(0), r.Hash(2)), cancellationToken, _chain, (long)range.First, (long)range.Last,
            (short)rankMin).ConfigureAwait(false);
        return BlockLink.TakeLinked(links, range.First);
    }

    public async ValueTask<IReadOnlyList<Hash32>> ReadAncestorsAsync(
        BlockId block, int countMax, CancellationToken cancellationToken)
    {
        if (block.Number > StoreRules.NumberMax) return [];
        List<BlockLink> links = await ListAsync(
            "SELECT number, hash, parent FROM opsync_blocks WHERE chain_id = $1 AND number > $2 AND number <= $3",
            static r => new BlockLink(r.Block(0), r.Hash(2)), cancellationToken, _chain, (long)block.Number - countMax,
            (long)block.Number).ConfigureAwait(false);
        return BlockLink.TraceAncestors(links, block);
    }

    public async ValueTask<IReadOnlyList<StoredHeader>> ReadHeadersAsync(
        ulong from, TrustRank rankMin, int countMax, CancellationToken cancellationToken)
    {
        if (from > StoreRules.NumberMax) return [];
        ulong first = from < (ulong)countMax ? 0 : from - (ulong)countMax + 1;
        List<StoredHeader> headers = await ListAsync("""
            SELECT c.number, c.hash, c.parent, b.header FROM opsync_canonical c
            JOIN opsync_blocks b ON b.chain_id = c.chain_id AND b.number = c.number AND b.hash = c.hash
            WHERE c.chain_id = $1 AND c.number BETWEEN $2 AND $3 AND b.chain_id = $1 AND b.number BETWEEN $2 AND $3
              AND c.rank >= $4 AND b.header IS NOT NULL ORDER BY c.number DESC
            """,
            static r => new StoredHeader(r.Block(0), r.Hash(2), r.Bytes(3)), cancellationToken, _chain, (long)first, (long)from,
            (short)rankMin).ConfigureAwait(false);
        return [.. headers.TakeWhile((h, i) => h.Id.Number == from - (ulong)i)];
    }

    public async ValueTask<IReadOnlyList<BlockRun>> GetRunsAsync(
        BlockRange range, TrustRank rankMin, CancellationToken cancellationToken)
    {
        if (!StoreRules.TryClip(range, out BlockRange clipped)) return [];
        if (clipped.Count > ShortRangeMax)
            return StoredRun.Join(await ReadRunsAsync(clipped, cancellationToken).ConfigureAwait(false), rankMin);

        List<StoredRun> rows = await ListAsync("""
            SELECT number, number, rank, 1, hash, parent FROM opsync_canonical
            WHERE chain_id = $1 AND number BETWEEN $2 AND $3 ORDER BY 1
            """, PostgresRuns.ReadRun, cancellationToken, _chain, (long)clipped.First, (long)clipped.Last).ConfigureAwait(false);
        return StoredRun.Join(rows, rankMin);
    }

    public async ValueTask<long> CountAsync(CancellationToken cancellationToken)
    {
        BlockRange all = new(0, StoreRules.NumberMax);
        IReadOnlyList<StoredRun> runs = await ReadRunsAsync(all, countsBlocks: true, cancellationToken).ConfigureAwait(false);
        return runs.Sum(r => (long)r.Range.Count * r.Blocks);
    }

    public async ValueTask<StoreUsage> GetUsageAsync(CancellationToken cancellationToken)
    {
        long blocks = await CountAsync(cancellationToken).ConfigureAwait(false);
        List<(long, long, bool)> rows = await ListAsync(
            $"SELECT ({PostgresPartitions.SizeSql}), ({PostgresReceiptStore.SizeSql}), current_setting('transaction_read_only')",
            static r => (r.GetInt64(0), r.GetInt64(1), r.GetString(2) == "on"), cancellationToken, _chain).ConfigureAwait(false);
        (long bytes, long receiptBytes, bool isReadOnly) = rows[0];
        string? problem = isReadOnly ? $"The database does not accept writes. {PostgresFaults.ReadOnlyAdvice}" : null;
        return new StoreUsage(blocks, bytes, Free: null, problem) { IsReadOnly = isReadOnly, ReceiptBytes = receiptBytes };
    }

    public async ValueTask<ulong> FindCutAsync(long bytes, CancellationToken cancellationToken)
    {
        while (await WriteAsync(_partitions.CountAsync, cancellationToken).ConfigureAwait(false))
        {
        }

        return await ReadAsync(c => _partitions.FindCutAsync(c, bytes), cancellationToken).ConfigureAwait(false);
    }

    /// <remarks>
    /// Partitions entirely below the height are dropped, which frees their disk space immediately. Partitions that other sessions
    /// have locked, and the remaining rows, are deleted about 1,000 heights at a time.
    /// </remarks>
    public async ValueTask<long> PruneBelowAsync(ulong number, CancellationToken cancellationToken)
    {
        long end = (long)Math.Min(number, StoreRules.NumberMax);
        long deleted = 0;
        IReadOnlyList<long> partitions = await ReadAsync(c => _partitions.ListAsync(c), cancellationToken).ConfigureAwait(false);
        foreach (long page in partitions.Where(p => _partitions.LastOf(p) < end))
        {
            deleted += await WriteAsync(connection => _partitions.TryDropAsync(connection, page), cancellationToken)
                .ConfigureAwait(false)
                ?? 0;
        }
        bool more = true;
        while (more)
        {
            (long count, more) = await WriteAsync(
                connection => PostgresBlockWriter.DeleteBelowAsync(connection, _chain, end, PageLength), cancellationToken)
                .ConfigureAwait(false);
            deleted += count;
        }

        while (await WriteAsync(_hashes.PruneAsync, cancellationToken).ConfigureAwait(false))
        {
        }

        await Receipts.DeleteAsync(number, 0, cancellationToken).ConfigureAwait(false);

        return deleted;
    }

    internal static async Task<PostgresBlockStore> OpenAsync(
        PostgresDatabase database, ChainIdentity chain, CancellationToken cancellationToken)
    {
        PostgresPartitions partitions = await database.RunAsync(
            database.StateGate,
            connection => PostgresPartitions.BindAsync(connection, chain, database.PageLength, database.OnWarning),
            cancellationToken).ConfigureAwait(false);
        return new PostgresBlockStore(database, chain, partitions);
    }

    private async Task<AppendResult[]> AppendAsync(NpgsqlConnection connection, AppendGroup group)
    {
        for (int attempt = 1; ; attempt++)
        {
            await _partitions.EnsureAsync(connection, group.Claims.Select(c => c.Block.Number)).ConfigureAwait(false);
            try
            {
                return await PostgresBlockWriter.AppendAsync(connection, _chain, group).ConfigureAwait(false);
            }
            catch (NpgsqlException e) when (PostgresFaults.IsPartitionMissing(e) && attempt < PartitionTries)
            {
                _partitions.InvalidateCache();
            }
        }
    }

    /// <summary>Returns the runs in a range, ascending and clipped to it, without exact numbers of blocks.</summary>
    private Task<IReadOnlyList<StoredRun>> ReadRunsAsync(BlockRange part, CancellationToken cancellationToken) =>
        ReadRunsAsync(part, countsBlocks: false, cancellationToken);

    private async Task<IReadOnlyList<StoredRun>> ReadRunsAsync(
        BlockRange part, bool countsBlocks, CancellationToken cancellationToken)
    {
        for (bool canStore = true; ;)
        {
            IReadOnlyList<StoredRun>? runs = await ReadAsync(
                c => _runs.GetAsync(c, part, readAllChanges: !canStore, countsBlocks), cancellationToken).ConfigureAwait(false);
            if (runs is not null) return runs;
            // One batch and one caller at a time; the other callers then find the work done.
            canStore = await RunAsync(_runsGate, c => _runs.StoreAsync(c, part), cancellationToken).ConfigureAwait(false);
        }
    }

    internal static StoredBlock Read(NpgsqlDataReader row) => new(
        row.UInt64(0), row.Hash(1), row.Hash(2), row.UInt64(3), row.Bytes(5), row.IsDBNull(4) ? null : row.Bytes(4));
}
