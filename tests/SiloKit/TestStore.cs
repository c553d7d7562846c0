using System.Collections.Concurrent;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.SiloKit;

/// <summary>
/// A store wrapper that injects faults: full disk, delays, blocking and process death. Records what became durable.
/// </summary>
internal sealed class TestStore(IBlockStore inner) : IBlockStore
{
    private readonly ConcurrentQueue<int> _groups = new();
    private readonly ConcurrentDictionary<ulong, Hash32> _durable = new();
    private volatile TaskCompletionSource? _gate;
    private volatile bool _isDead;

    /// <summary>If set, appends fail as on a full disk, with this message.</summary>
    public volatile string? Full;

    /// <summary>If set, the remaining disk space is reserved for the tip, with this reason.</summary>
    public string? DiskWait { get; set; }

    /// <summary>If set, appends fail as if files were missing or corrupt, with this message.</summary>
    public string? Broken { get; set; }

    /// <summary>Maximum number of blocks per append that still succeeds on a full disk.</summary>
    public int TakesWhenFull { get; set; }

    /// <summary>If set, appends fail with a permanent error that retries cannot fix.</summary>
    public bool Refuses { get; set; }

    /// <summary>If set, the next rank raise fails once.</summary>
    public volatile bool FailRaiseOnce;

    /// <summary>If set, selects the ranges for which looking up contiguous runs fails.</summary>
    public Func<BlockRange, Exception?>? FailIslands { get; set; }

    /// <summary>Number of append attempts, successful or not.</summary>
    public int AppendsTried => Volatile.Read(ref _appendsTried);

    private int _appendsTried;

    /// <summary>Sizes of the groups that became durable.</summary>
    public int[] Groups => [.. _groups];

    /// <summary>Blocks that became durable through this instance, recorded when the commit returned.</summary>
    public ConcurrentDictionary<ulong, Hash32> Durable => _durable;

    /// <summary>Heights in the order in which they were appended.</summary>
    public ConcurrentQueue<ulong> Appended { get; } = new();

    public ulong ChainId => inner.ChainId;

    public Hash32 GenesisHash => inner.GenesisHash;

    /// <summary>Blocks appends before they write anything.</summary>
    public void Hold() => _gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Release()
    {
        TaskCompletionSource? gate = _gate;
        _gate = null;
        gate?.TrySetResult();
    }

    /// <summary>Simulates process death: no further write reaches the disk.</summary>
    public void CutOff()
    {
        _isDead = true;
        Release();
    }

    public async ValueTask<IReadOnlyList<AppendResult>> AppendAsync(
        IReadOnlyList<AppendItem> items, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _appendsTried);
        if (_gate is { } gate) await gate.Task.WaitAsync(cancellationToken);
        if (Full is { } text && items.Count > TakesWhenFull) throw new StoreFullException(text);
        if (Broken is { } fault) throw new IOException(fault);
        if (Refuses) throw new ArgumentException("These blocks cannot be stored.");
        IReadOnlyList<AppendResult> results = await Alive().AppendAsync(items, cancellationToken);
        foreach (AppendItem item in items)
        {
            _durable[item.Block.Number] = item.Block.Hash;
            Appended.Enqueue(item.Block.Number);
        }

        _groups.Enqueue(items.Count);
        return results;
    }

    public ValueTask<IReadOnlyList<StoredReorg>> ReadChangesAsync(long after, CancellationToken cancellationToken) =>
        Alive().ReadChangesAsync(after, cancellationToken);

    public ValueTask<bool> SetCanonicalAsync(
        IReadOnlyList<BlockId> blocks, TrustRank rank, CancellationToken cancellationToken) =>
        Alive().SetCanonicalAsync(blocks, rank, cancellationToken);

    public ValueTask LowerRankAsync(BlockRange range, TrustRank most, CancellationToken cancellationToken) =>
        Alive().LowerRankAsync(range, most, cancellationToken);

    public async ValueTask RaiseRankAsync(Anchor anchor, ulong first, CancellationToken cancellationToken)
    {
        if (FailRaiseOnce)
        {
            FailRaiseOnce = false;
            throw new IOException("The disk had a bad moment.");
        }

        await Alive().RaiseRankAsync(anchor, first, cancellationToken);
    }

    public ValueTask<StoredBlock?> GetAsync(ulong number, TrustRank rankMin, CancellationToken cancellationToken) =>
        Alive().GetAsync(number, rankMin, cancellationToken);

    public ValueTask<StoredBlock?> GetAsync(Hash32 hash, CancellationToken cancellationToken) =>
        Alive().GetAsync(hash, cancellationToken);

    /// <summary>Canonical lookups await this task first, and fail if it fails.</summary>
    public Task BeforeLookup { get; set; } = Task.CompletedTask;

    /// <summary>Heights whose canonical lookup had to wait for <see cref="BeforeLookup"/>.</summary>
    public ConcurrentQueue<ulong> LookedUp { get; } = new();

    public async ValueTask<CanonicalEntry?> GetCanonicalAsync(ulong number, CancellationToken cancellationToken)
    {
        if (!BeforeLookup.IsCompleted) LookedUp.Enqueue(number);
        await BeforeLookup;
        return await Alive().GetCanonicalAsync(number, cancellationToken);
    }

    public ValueTask<BlockId?> GetHeadAsync(TrustRank rankMin, CancellationToken cancellationToken) =>
        Alive().GetHeadAsync(rankMin, cancellationToken);

    public ValueTask<IReadOnlyList<StoredBlock>> ReadAsync(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax, CancellationToken cancellationToken) =>
        Alive().ReadAsync(range, rankMin, countMax, bytesMax, cancellationToken);

    public async ValueTask<IReadOnlyList<BlockLink>> ReadLinksAsync(
        BlockRange range, TrustRank rankMin, CancellationToken cancellationToken)
    {
        await BeforeLookup;
        return await Alive().ReadLinksAsync(range, rankMin, cancellationToken);
    }

    public async ValueTask<IReadOnlyList<Hash32>> ReadAncestorsAsync(
        BlockId block, int countMax, CancellationToken cancellationToken)
    {
        await BeforeLookup;
        return await Alive().ReadAncestorsAsync(block, countMax, cancellationToken);
    }

    public ValueTask<IReadOnlyList<StoredHeader>> ReadHeadersAsync(
        ulong from, TrustRank rankMin, int countMax, CancellationToken cancellationToken) =>
        inner.ReadHeadersAsync(from, rankMin, countMax, cancellationToken);

    public ValueTask<IReadOnlyList<BlockRun>> GetRunsAsync(
        BlockRange range, TrustRank rankMin, CancellationToken cancellationToken) =>
        FailIslands?.Invoke(range) is { } failure ? throw failure : Alive().GetRunsAsync(range, rankMin, cancellationToken);

    /// <summary>Disk space queries await this task first, and fail if it fails.</summary>
    public Task BeforeRoom { get; set; } = Task.CompletedTask;

    public ValueTask<string?> CheckCallerSpaceAsync(CancellationToken cancellationToken) => new(DiskWait);

    public async ValueTask<StoreUsage> GetUsageAsync(CancellationToken cancellationToken)
    {
        await BeforeRoom;
        return await Alive().GetUsageAsync(cancellationToken) with { Problem = Full };
    }

    /// <summary>Overrides the search for the height at which the newest bytes start; null to use the store's.</summary>
    public Func<Task<ulong>>? FindCut { get; set; }

    /// <summary>The receipt store, if any.</summary>
    public IReceiptStore? Receipts { get; set; }

    public async ValueTask<ulong> FindCutAsync(long bytes, CancellationToken cancellationToken) =>
        FindCut is { } find ? await find() : await Alive().FindCutAsync(bytes, cancellationToken);

    public ValueTask<long> CountAsync(CancellationToken cancellationToken) => Alive().CountAsync(cancellationToken);

    public ValueTask<long> PruneBelowAsync(ulong number, CancellationToken cancellationToken) =>
        Alive().PruneBelowAsync(number, cancellationToken);

    public ValueTask DisposeAsync() => inner.DisposeAsync();

    private IBlockStore Alive() => _isDead ? throw new IOException("This process was killed.") : inner;
}
