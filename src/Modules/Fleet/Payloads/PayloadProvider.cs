using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Heads.Tip;
using OpSync.Silo.Chains;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Fleet.Payloads;

/// <summary>Provides the payload calls of one chain: from the cache, the tip buffer or the store.</summary>
/// <remarks>Thread-safe. Blocks below the tip wait in turn for the store and for memory.</remarks>
internal sealed class PayloadProvider(
    ServedChain chain, TipBuffer tip, StoreReadGuard guard, PayloadCallCache cache, IByteBudget budget, TimeProvider time)
{
    /// <summary>Minimum number of latest blocks that count as the tip. Their calls do not wait for memory.</summary>
    private const ulong TipBlocksMin = 4;

    /// <summary>Concurrent reads for lagging nodes. Each holds one stored block until there is memory for its call.</summary>
    private const int ReadsMax = 4;

    /// <summary>On a fast chain, the blocks of this time count as the tip, which covers a probe or a client's pause.</summary>
    private static readonly TimeSpan TipDuration = TimeSpan.FromSeconds(5);

    /// <summary>Exceeds the 25 s after which a stalled or frozen node's call is canceled, which releases its memory.</summary>
    private static readonly TimeSpan LoadTimeout = TimeSpan.FromSeconds(30);

    private readonly SemaphoreSlim _reads = new(ReadsMax);
    private ulong _storedTop;

    /// <summary>Records the highest stored block, which is the tip of a chain without gossip.</summary>
    public void SetStoredTop(ulong number) => Volatile.Write(ref _storedTop, number);

    public bool IsAtTip(BlockId block)
    {
        ulong top = Math.Max(Volatile.Read(ref _storedTop), tip.Newest?.Number ?? 0);
        return block.Number + Math.Max(TipBlocksMin, chain.Spec.BlocksIn(TipDuration, top)) > top;
    }

    /// <summary>Returns the call for a block. The caller releases it.</summary>
    /// <exception cref="IOException">The block could not be read in time.</exception>
    /// <exception cref="InvalidDataException">The stored block is corrupt.</exception>
    public async ValueTask<PayloadCallCache.Call> AcquireAsync(
        BlockId block, PayloadForm form, StoreAccess access, CancellationToken cancellationToken)
    {
        PayloadCallCache.Call call = cache.Acquire(block.Hash, form, out bool isNew);
        if (call.Filled.IsCompletedSuccessfully) return call;
        try
        {
            StoredBlock? buffered = tip.Find(block);

            // The tip path must not wait for a read that another node has started, because the store may hang.
            if (isNew || (buffered is not null && IsAtTip(block))) StartLoad(call, block, buffered);
            bool isBrief = buffered is null && access != StoreAccess.Normal;
            TimeSpan timeout = isBrief ? StoreReadGuard.BriefTimeout : Timeout.InfiniteTimeSpan;
            await call.Filled.WaitAsync(timeout, time, cancellationToken).ConfigureAwait(false);
            return call;
        }
        catch (Exception e)
        {
            cache.Release(call);
            if (e is TimeoutException) throw new IOException($"reading block {block.Number} timed out", e);
            throw;
        }
    }

    public void Release(PayloadCallCache.Call call) => cache.Release(call);

    /// <summary>Prepares a call while a node executes the previous block, unless other nodes are reading.</summary>
    public void Prefetch(BlockId block, PayloadForm form)
    {
        if (_reads.CurrentCount < ReadsMax) return;
        PayloadCallCache.Call call = cache.Acquire(block.Hash, form, out bool isNew);
        if (isNew) StartLoad(call, block, tip.Find(block));
        cache.Release(call);
    }

    /// <summary>The load is not canceled with the node that started it, because other nodes may wait for it.</summary>
    private void StartLoad(PayloadCallCache.Call call, BlockId block, StoredBlock? buffered)
    {
        cache.Share(call);
        _ = LoadAsync(call, block, buffered);
    }

    private async Task LoadAsync(PayloadCallCache.Call call, BlockId block, StoredBlock? buffered)
    {
        try
        {
            if (IsAtTip(block)) cache.Fill(call, chain.Spec, buffered ?? await ReadAsync(block, new()).ConfigureAwait(false));
            else await LoadExclusiveAsync(call, block, buffered).ConfigureAwait(false);
        }
        catch (OperationCanceledException e)
        {
            string text = $"block {block.Number} waited {LoadTimeout.TotalSeconds:0} s for other reads or for memory. "
                + "If many clients are behind, raise memoryBudgetMib";
            cache.Fail(call, new IOException(text, e));
        }
        catch (Exception e)
        {
            cache.Fail(call, e);
        }
        finally
        {
            cache.Release(call);
        }
    }

    private async Task LoadExclusiveAsync(PayloadCallCache.Call call, BlockId block, StoredBlock? buffered)
    {
        using CancellationTokenSource deadline = new(LoadTimeout, time);
        if (buffered is not null)
        {
            await cache.FillExclusiveAsync(call, chain.Spec, buffered, deadline.Token).ConfigureAwait(false);
            return;
        }

        await _reads.WaitAsync(deadline.Token).ConfigureAwait(false);
        try
        {
            // Not disposed after a failed read, which may still be writing to it.
            BlockBufferScope buffers = new();
            StoredBlock stored = await ReadAsync(block, buffers).ConfigureAwait(false);
            using (buffers)
            using (BudgetLease.TryTake(budget, stored.Wire.Length, urgent: false))
            {
                await cache.FillExclusiveAsync(call, chain.Spec, stored, deadline.Token).ConfigureAwait(false);
            }
        }
        finally
        {
            _reads.Release();
        }
    }

    /// <summary>Reads by height, which is faster, and by hash if the block is not canonical.</summary>
    private async Task<StoredBlock> ReadAsync(BlockId block, BlockBufferScope buffers)
    {
        StoredBlock? found = await guard.ReadAsync(FindAsync, LoadTimeout, CancellationToken.None).ConfigureAwait(false);
        return found ?? throw new IOException($"block {block.Number} is no longer stored");

        async ValueTask<StoredBlock?> FindAsync(CancellationToken token)
        {
            IBlockStore store = chain.Store;
            StoredBlock? canonical = await store.GetAsync(block.Number, TrustRank.Signed, buffers, token).ConfigureAwait(false);
            return canonical?.Hash == block.Hash ? canonical : await store.GetAsync(block.Hash, token).ConfigureAwait(false);
        }
    }
}
