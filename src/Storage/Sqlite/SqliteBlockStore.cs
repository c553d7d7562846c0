using System.Diagnostics;
using OpSync.Codec.Primitives;
using OpSync.Storage.Payloads;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Sqlite;

/// <summary>
/// The blocks of one chain: payloads in append-only files, indexed by a SQLite database. Opened through
/// <see cref="DataDirectory"/>, which holds the writer lock.
/// </summary>
/// <remarks>
/// Thread-safe. One thread writes while <see cref="StorageOptions.ReaderCount"/> threads read, each read seeing the latest
/// commit. Calls in flight at disposal are completed; later ones throw <see cref="ObjectDisposedException"/>.
/// </remarks>
public sealed class SqliteBlockStore : IBlockStore
{
    /// <summary>Heights per commit of a long-running change, so that appends can run in between.</summary>
    private const int PageLength = 1_024;

    /// <summary>Delay before retrying a failed compaction.</summary>
    private static readonly TimeSpan CompactionRetryDelay = TimeSpan.FromMinutes(1);

    /// <summary>Timeout for querying the size of the receipts.</summary>
    private static readonly TimeSpan ReceiptSizeTimeout = TimeSpan.FromSeconds(1);

    private readonly StoreThreads<BlockWriter, BlockReader> _threads;
    private readonly PayloadFiles _files;
    private readonly SqliteReceiptStore _receipts;
    private readonly StorageOptions _options;
    private readonly CancellationTokenSource _closing = new();
    private readonly SemaphoreSlim _compactionRequested;
    private readonly Task _compaction;
    private long _receiptBytes;   // last known size

    /// <summary>The error of the latest append if it found a corrupt page. Opening the store reads only a few pages.</summary>
    private volatile string? _damage;

    private SqliteBlockStore(
        ChainIdentity chain, StoreThreads<BlockWriter, BlockReader> threads, PayloadFiles files,
        SqliteReceiptStore receipts, StorageOptions options, bool isCompacted, bool mayCompact)
    {
        ChainId = chain.ChainId;
        GenesisHash = chain.GenesisHash;
        _threads = threads;
        _files = files;
        _receipts = receipts;
        _options = options;
        _compactionRequested = new SemaphoreSlim(isCompacted ? 0 : 1);
        _compaction = !mayCompact ? Task.CompletedTask : Task.Run(RunCompactionAsync);
    }

    public ulong ChainId { get; }

    public Hash32 GenesisHash { get; }

    public IReceiptStore Receipts => _receipts;

    /// <exception cref="ArgumentException">An item is malformed, or has rank <see cref="TrustRank.None"/>, or there are more than
    /// 4,096.</exception>
    /// <exception cref="StoreFullException">The disk is full; nothing of the group was stored.</exception>
    public async ValueTask<IReadOnlyList<AppendResult>> AppendAsync(
        IReadOnlyList<AppendItem> items, CancellationToken cancellationToken)
    {
        StoreRules.Validate(items);
        if (items.Count == 0) return [];
        try
        {
            IReadOnlyList<AppendResult> results =
                await _threads.WriteAsync(w => w.Append(items), cancellationToken).ConfigureAwait(false);
            _damage = null;
            return results;
        }
        catch (SqliteStoreException e) when (e.IsDamage)
        {
            _damage = e.Message;
            throw;
        }
    }

    public async ValueTask RaiseRankAsync(Anchor anchor, ulong first, CancellationToken cancellationToken)
    {
        if (anchor.Number > StoreRules.NumberMax || first > anchor.Number) return;
        BlockId? next = new BlockId(anchor.Number, anchor.Hash);
        while (next is { } from)
        {
            next = await _threads.WriteAsync(w => w.RaiseRank(from, anchor.Rank, first, PageLength), cancellationToken)
                .ConfigureAwait(false);
        }
    }

    public async ValueTask LowerRankAsync(BlockRange range, TrustRank most, CancellationToken cancellationToken)
    {
        if (!StoreRules.TryClip(range, out BlockRange clipped)) return;
        while (await _threads.WriteAsync(w => w.LowerRank(clipped, most, PageLength), cancellationToken).ConfigureAwait(false))
        {
        }
    }

    public async ValueTask<bool> SetCanonicalAsync(
        IReadOnlyList<BlockId> blocks, TrustRank rank, CancellationToken cancellationToken) =>
        blocks.Count == 0 || await _threads.WriteAsync(w => w.Repoint(blocks, rank), cancellationToken).ConfigureAwait(false);

    public ValueTask<IReadOnlyList<StoredReorg>> ReadChangesAsync(long after, CancellationToken cancellationToken) =>
        _threads.ReadAsync(r => r.ReadChanges(after), cancellationToken);

    public ValueTask<StoredBlock?> GetAsync(ulong number, TrustRank rankMin, CancellationToken cancellationToken) =>
        _threads.ReadAsync(r => r.Get(number, rankMin), cancellationToken);

    public ValueTask<StoredBlock?> GetAsync(
        ulong number, TrustRank rankMin, BlockBufferScope room, CancellationToken cancellationToken) =>
        _threads.ReadAsync(r => r.Get(number, rankMin, room), cancellationToken);

    public ValueTask<StoredBlock?> GetAsync(Hash32 hash, CancellationToken cancellationToken) =>
        _threads.ReadAsync(r => r.Get(hash), cancellationToken);

    public ValueTask<CanonicalEntry?> GetCanonicalAsync(ulong number, CancellationToken cancellationToken) =>
        _threads.ReadAsync(r => r.GetCanonical(number), cancellationToken);

    public ValueTask<BlockId?> GetHeadAsync(TrustRank rankMin, CancellationToken cancellationToken) =>
        _threads.ReadAsync(r => r.GetHead(rankMin), cancellationToken);

    public ValueTask<IReadOnlyList<StoredBlock>> ReadAsync(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax, CancellationToken cancellationToken) =>
        ReadAsync(range, rankMin, countMax, bytesMax, null, cancellationToken);

    public ValueTask<IReadOnlyList<StoredBlock>> ReadAsync(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax,
        BlockBufferScope? room, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(countMax);
        return StoreRules.TryClip(range, out BlockRange clipped)
            ? _threads.ReadAsync(r => r.Read(clipped, rankMin, countMax, bytesMax, room, cancellationToken), cancellationToken)
            : new ValueTask<IReadOnlyList<StoredBlock>>([]);
    }

    public ValueTask<IReadOnlyList<BlockLink>> ReadLinksAsync(
        BlockRange range, TrustRank rankMin, CancellationToken cancellationToken) =>
        StoreRules.TryClip(range, out BlockRange clipped)
            ? _threads.ReadAsync(r => r.ReadLinks(clipped, rankMin), cancellationToken)
            : new ValueTask<IReadOnlyList<BlockLink>>([]);

    public ValueTask<IReadOnlyList<Hash32>> ReadAncestorsAsync(
        BlockId block, int countMax, CancellationToken cancellationToken) =>
        block.Number <= StoreRules.NumberMax
            ? _threads.ReadAsync(r => r.ReadAncestors(block, countMax), cancellationToken)
            : new ValueTask<IReadOnlyList<Hash32>>([]);

    public ValueTask<IReadOnlyList<StoredHeader>> ReadHeadersAsync(
        ulong from, TrustRank rankMin, int countMax, CancellationToken cancellationToken) =>
        _threads.ReadAsync(r => r.ReadHeaders(from, rankMin, countMax), cancellationToken);

    public ValueTask<IReadOnlyList<BlockRun>> GetRunsAsync(
        BlockRange range, TrustRank rankMin, CancellationToken cancellationToken) =>
        StoreRules.TryClip(range, out BlockRange clipped)
            ? _threads.ReadAsync(r => r.GetRuns(clipped, rankMin, cancellationToken), cancellationToken)
            : new ValueTask<IReadOnlyList<BlockRun>>([]);

    public ValueTask<long> CountAsync(CancellationToken cancellationToken) =>
        _threads.ReadAsync(r => r.Count(), cancellationToken);

    public async ValueTask<StoreUsage> GetUsageAsync(CancellationToken cancellationToken)
    {
        (long blocks, long bytes) =
            await _threads.ReadAsync(static r => (r.Count(), r.Size()), cancellationToken).ConfigureAwait(false);
        string directory = Path.GetDirectoryName(_files.Directory)!;
        long? free = DiskFull.AvailableBytes(directory, _options.ReserveBytes);
        if (_damage is { } damage)
        {
            string problem = $"Data directory {directory} is damaged: {damage} Move it away, and then restart OpSync.";
            return new StoreUsage(blocks, bytes, free, problem) { IsReadOnly = true };
        }

        // On a small disk, a group of blocks can exceed the minimum.
        bool isFull = free < Math.Max(DiskFull.AvailableBytesMin(directory), _files.RefusedBytes);
        return new StoreUsage(blocks, bytes, free, isFull ? DiskFull.At(directory, "the disk is full").Message : null)
        {
            Disk = free is null ? null : DiskFull.RootOf(directory),
            ReceiptBytes = await SizeReceiptsAsync(cancellationToken).ConfigureAwait(false),
            Reserve = isFull
                && DiskFull.AvailableBytes(directory, _options.ReserveBytes, PayloadWriter.TipShare) is > 1 << 20 and var left
                ? left : null,
        };
    }

    public ValueTask<string?> CheckCallerSpaceAsync(CancellationToken cancellationToken)
    {
        if (_options.TipBytes == 0) return default;
        string directory = Path.GetDirectoryName(_files.Directory)!;
        return _threads.ReadAsync(_ => DiskFull.CheckCallerSpace(directory, _options.TipBytes), cancellationToken);
    }

    public ValueTask<ulong> FindCutAsync(long bytes, CancellationToken cancellationToken) =>
        _threads.ReadAsync(r => r.FindCut(bytes, cancellationToken), cancellationToken);

    /// <remarks>
    /// Commits about every 1,000 heights. May fail on a full disk, because the WAL needs space first. Returns once the space is
    /// freed; if compaction fails, returns anyway and retries it every minute. Does not wait for the migration of an older
    /// version's payloads, which takes hours.
    /// </remarks>
    public async ValueTask<long> PruneBelowAsync(ulong number, CancellationToken cancellationToken)
    {
        number = Math.Min(number, StoreRules.NumberMax);
        long deleted = 0;
        bool more = true;
        while (more)
        {
            (long count, more) = await _threads.WriteAsync(w => w.PruneBelow(number, PageLength), cancellationToken)
                .ConfigureAwait(false);
            deleted += count;
        }

        try
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closing.Token);
            if (_options.MovesPayloads) await MoveAsync(isPrune: true, stop.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            RequestCompaction();
        }

        try
        {
            await _receipts.DeleteAsync(number, 0, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // The blocks are deleted even if this fails. Periodic store maintenance deletes the receipts later.
        }

        return deleted;
    }

    /// <summary>
    /// Compacts until no work is left: moves an older version's inline payloads to files, and the live payloads of mostly empty
    /// files to the latest file. Appends can run between steps.
    /// </summary>
    internal Task CompactAsync(CancellationToken cancellationToken) => MoveAsync(isPrune: false, cancellationToken);

    /// <summary>One step of <see cref="CompactAsync"/>. False if nothing was left to move.</summary>
    internal async Task<bool> CompactOnceAsync(CancellationToken cancellationToken) =>
        await _threads.WriteAsync(static w => w.Compact(), cancellationToken).ConfigureAwait(false);

    /// <summary>Reads the whole file and checks its structure and the agreement of indices and blocks. Takes as long as reading
    /// all of it.</summary>
    /// <returns>What is wrong, or null.</returns>
    public ValueTask<string?> CheckIntegrityAsync(CancellationToken cancellationToken) =>
        _threads.ReadAsync(r => r.CheckIntegrity(), cancellationToken);

    /// <summary>Completes pending work and closes the file.</summary>
    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync().ConfigureAwait(false);
        await _compaction.ConfigureAwait(false);
        await _receipts.DisposeAsync().ConfigureAwait(false);
        await _threads.DisposeAsync().ConfigureAwait(false);
        _files.Dispose();
    }

    /// <summary>Opens an existing blocks.db with the payload files beside it.</summary>
    internal static SqliteBlockStore Open(string file, ChainIdentity chain, bool readOnly, StorageOptions options)
    {
        PayloadFiles files = new(Path.Combine(Path.GetDirectoryName(file)!, PayloadFiles.DirectoryName));
        BlockWriter? writer = readOnly ? null : new BlockWriter(file, files, options);
        bool isCompacted = writer?.IsCompacted ?? true;
        StoreThreads<BlockWriter, BlockReader> threads = new(
            "block", writer, () => new BlockReader(file, files, options), options);
        SqliteReceiptStore receipts = new(
            Path.Combine(Path.GetDirectoryName(file)!, DataDirectory.ReceiptsFile), chain, readOnly, options);
        return new SqliteBlockStore(
            chain, threads, files, receipts, options, isCompacted, mayCompact: !readOnly && options.MovesPayloads);
    }

    /// <summary>
    /// Returns the size of the receipts, or the last known size if the query fails or times out. Blocks must not depend on the
    /// receipt store.
    /// </summary>
    private async Task<long> SizeReceiptsAsync(CancellationToken cancellationToken)
    {
        try
        {
            return _receiptBytes = await _receipts.SizeFromAsync(0, cancellationToken).AsTask()
                .WaitAsync(ReceiptSizeTimeout, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return _receiptBytes;
        }
    }

    private async Task MoveAsync(bool isPrune, CancellationToken cancellationToken)
    {
        long started = Stopwatch.GetTimestamp();
        while (await _threads.WriteAsync(w => w.Compact(isPrune), cancellationToken).ConfigureAwait(false))
        {
            // Use at most half of the writer's time, so that block writes take priority.
            await Task.Delay(Stopwatch.GetElapsedTime(started), cancellationToken).ConfigureAwait(false);
            started = Stopwatch.GetTimestamp();
        }
    }

    /// <summary>
    /// Runs background compaction. A failure means that the disk is full or broken, which the next append reports. Payloads
    /// remain readable in their current location.
    /// </summary>
    private Task RunCompactionAsync() =>
        Loop.RunPeriodicAsync(
            CompactionRetryDelay, TimeProvider.System, CompactOnRequestAsync, _ => RequestCompaction(), _closing.Token);

    private async Task CompactOnRequestAsync(CancellationToken closing)
    {
        while (true)
        {
            await _compactionRequested.WaitAsync(closing).ConfigureAwait(false);
            await CompactAsync(closing).ConfigureAwait(false);
        }
    }

    private void RequestCompaction()
    {
        if (_compactionRequested.CurrentCount == 0) _compactionRequested.Release();
    }
}
