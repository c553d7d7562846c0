using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Storing;

namespace OpSync.SimulationKit;

/// <summary>
/// Exposes a <see cref="StoredChain"/> through the real store interface. Completes synchronously and has no payloads.
/// </summary>
internal abstract class RowStore(StoredChain rows) : IBlockStore
{
    /// <summary>
    /// A small page size, so that short simulated chains need several pages. A real store may also end a page early.
    /// </summary>
    private const int HeadersMax = 16;

    /// <summary>Stands for the limit on a page's bytes, which ends it before a chunk of a stream does.</summary>
    private const int BlocksMax = 50;

    public abstract ulong ChainId { get; }

    public abstract Hash32 GenesisHash { get; }

    /// <summary>Runs before each call with the method name and its lowest height, or 0. May throw.</summary>
    public Action<string, ulong> Before { get; set; } = static (_, _) => { };

    /// <summary>Calls that raise ranks complete when this task does.</summary>
    public Task Raising { get; set; } = Task.CompletedTask;

    /// <summary>Pruning deletes its blocks when the returned task completes.</summary>
    public Func<Task> PruningDelay { get; set; } = static () => Task.CompletedTask;

    /// <summary>A query for the runs from a height completes when the returned task does.</summary>
    public Func<ulong, Task>? RunsDelay { get; set; }

    /// <summary>The reason why the store reports that it is full, or null.</summary>
    public string? Problem { get; set; }

    /// <summary>The reason why callers' fetches must wait for disk space, or null.</summary>
    public string? DiskWait { get; set; }

    /// <summary>The number of blocks in the usage, because this store does not count them.</summary>
    public long ReportedBlocks { get; set; }

    public IReceiptStore? Receipts { get; set; }

    protected StoredChain Rows => rows;

    public bool Repoint(IReadOnlyList<BlockId> blocks, TrustRank rank) =>
        blocks.All(b => rows.Has(b.Hash)) && rows.Repoint(blocks, rank);

    public ValueTask RaiseRankAsync(Anchor anchor, ulong first, CancellationToken cancellationToken)
    {
        Before(nameof(RaiseRankAsync), first);
        rows.Raise(anchor, first);
        return new ValueTask(Raising);
    }

    public ValueTask LowerRankAsync(BlockRange range, TrustRank most, CancellationToken cancellationToken)
    {
        Before(nameof(LowerRankAsync), range.First);
        rows.Lower(range, most);
        return default;
    }

    public ValueTask<bool> SetCanonicalAsync(IReadOnlyList<BlockId> blocks, TrustRank rank, CancellationToken cancellationToken)
    {
        Before(nameof(SetCanonicalAsync), 0);
        return new(Repoint(blocks, rank));
    }

    public ValueTask<IReadOnlyList<StoredReorg>> ReadChangesAsync(long after, CancellationToken cancellationToken)
    {
        Before(nameof(ReadChangesAsync), 0);
        return new(rows.ChangesAfter(after));
    }

    public ValueTask<StoredBlock?> GetAsync(ulong number, TrustRank rankMin, CancellationToken cancellationToken)
    {
        Before(nameof(GetAsync), number);
        return new(At(number, rankMin));
    }

    public ValueTask<StoredBlock?> GetAsync(Hash32 hash, CancellationToken cancellationToken)
    {
        Before(nameof(GetAsync), 0);
        return new(Find(hash));
    }

    public ValueTask<IReadOnlyList<StoredBlock>> ReadAsync(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax, CancellationToken cancellationToken)
    {
        Before(nameof(ReadAsync), range.First);
        List<StoredBlock> page = [];
        for (ulong number = range.First; number <= range.Last && page.Count < Math.Min(countMax, BlocksMax); number++)
        {
            if (At(number, rankMin) is not { } block || (page is [.., var below] && below.Hash != block.ParentHash)) break;
            page.Add(block);
        }

        return new(page);
    }

    public ValueTask<IReadOnlyList<StoredHeader>> ReadHeadersAsync(
        ulong from, TrustRank rankMin, int countMax, CancellationToken cancellationToken)
    {
        Before(nameof(ReadHeadersAsync), 0);
        List<StoredHeader> page = [];
        while (page.Count < Math.Min(countMax, HeadersMax) && At(from - (ulong)page.Count, rankMin) is { } block)
            page.Add(new StoredHeader(block.Id, block.ParentHash, []));
        return new(page);
    }

    public ValueTask<CanonicalEntry?> GetCanonicalAsync(ulong number, CancellationToken cancellationToken)
    {
        Before(nameof(GetCanonicalAsync), number);
        return new(rows.Find(number));
    }

    public ValueTask<BlockId?> GetHeadAsync(TrustRank rankMin, CancellationToken cancellationToken)
    {
        Before(nameof(GetHeadAsync), 0);
        return new(rows.Runs(new BlockRange(0, ulong.MaxValue), rankMin) is [.., var run]
            ? new BlockId(run.Range.Last, run.LastHash) : null);
    }

    public async ValueTask<IReadOnlyList<BlockRun>> GetRunsAsync(
        BlockRange range, TrustRank rankMin, CancellationToken cancellationToken)
    {
        Before(nameof(GetRunsAsync), range.First);
        if (RunsDelay is not null) await RunsDelay(range.First);
        return rows.Runs(range, rankMin);
    }

    public ValueTask<StoreUsage> GetUsageAsync(CancellationToken cancellationToken)
    {
        Before(nameof(GetUsageAsync), 0);
        return new(new StoreUsage(ReportedBlocks, Bytes: 0, Free: null, Problem));
    }

    public ValueTask<string?> CheckCallerSpaceAsync(CancellationToken cancellationToken) => new(DiskWait);

    /// <returns>Zero, because this store does not count blocks.</returns>
    public async ValueTask<long> PruneBelowAsync(ulong number, CancellationToken cancellationToken)
    {
        Before(nameof(PruneBelowAsync), number);
        await PruningDelay();
        rows.Prune(number);
        return 0;
    }

    // The simulations do not use the following methods. Blocks are added through a writer.
    public ValueTask<IReadOnlyList<AppendResult>> AppendAsync(
        IReadOnlyList<AppendItem> items, CancellationToken cancellationToken) => throw new NotSupportedException();

    public ValueTask<long> CountAsync(CancellationToken cancellationToken) => throw new NotSupportedException();

    public ValueTask<ulong> FindCutAsync(long bytes, CancellationToken cancellationToken) => throw new NotSupportedException();

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return default;
    }

    /// <summary>A stored block, canonical or not.</summary>
    protected abstract StoredBlock? Find(Hash32 hash);

    private StoredBlock? At(ulong number, TrustRank rankMin) =>
        rows.Find(number) is { } entry && entry.Rank >= rankMin ? Find(entry.Hash) : null;
}
