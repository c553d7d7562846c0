using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;
using Orleans.Placement;

namespace OpSync.Grains.Ranges;

/// <summary>Quarantine for one height: holds candidate payloads by hash until one is verified.</summary>
/// <remarks>
/// <code>
/// Hold     the candidate waits
/// Promote  verified: passed to the store writer; the others are dropped
/// Reject   dropped
/// </code>
/// Nothing is persisted: a lost candidate is fetched again. The grain is placed on the silo that fetched the payload, so that the
/// bytes rarely cross between silos.
/// </remarks>
[PreferLocalPlacement]
[CollectionAgeLimit(Minutes = 5)]
[GrainType("block")]
internal sealed class BlockGrain(IByteBudget budget, IStoreQueue writer, IBlockStores stores) : Grain, IBlockGrain
{
    /// <summary>Maximum number of candidates per height.</summary>
    /// <remarks>
    /// A further candidate from a range evicts the oldest, which may belong to another range and never be resolved. If that range
    /// still needs it, it gets <see cref="PromoteVerdict.Missing"/> and fetches the block again. An externally submitted block
    /// never evicts a candidate.
    /// </remarks>
    private const int CandidatesMax = 4;

    private readonly List<(HeldPayload Payload, BudgetLease Paid)> _candidates = new(1);

    public Task<HoldVerdict> Hold(HeldPayload payload)
    {
        if (Find(payload.Hash) >= 0) return Task.FromResult(HoldVerdict.HeldBefore);

        // If the caller stopped waiting, it has reclaimed the lease.
        BudgetLease? lease = payload.Lease is BudgetLease sent
            ? sent.TryMove() : BudgetLease.TryTake(budget, payload.Wire.Length, urgent: false);
        if (lease is null)
        {
            DeactivateIfEmpty();
            return Task.FromResult(HoldVerdict.Refused);
        }

        if (_candidates.Count == CandidatesMax) DropAt(0);
        _candidates.Add((payload, lease));
        return Task.FromResult(payload.Lease is null ? HoldVerdict.KeptElsewhere : HoldVerdict.KeptHere);
    }

    public async Task<PromoteVerdict> Promote(PromoteRequest request)
    {
        (ulong chainId, ulong number) = BlockGrainKey.Parse(this);
        if (writer.IsEvacuating)
        {
            // Calls keep arriving here while other silos have this location cached. The range now knows the hash, so the block
            // that it fetches again goes straight to another silo's writer.
            DropAll();
            DeactivateOnIdle();
            return PromoteVerdict.Missing;
        }

        int index = Find(request.Hash);
        if (index < 0) return await PromoteAbsentAsync(chainId, new BlockId(number, request.Hash), request);

        (HeldPayload payload, BudgetLease lease) = _candidates[index];
        StoredBlock block = new(
            number, payload.Hash, payload.ParentHash, payload.Timestamp, payload.Wire, payload.Signature, payload.Header);
        if (!writer.TryEnqueue(new StoreJob(chainId, new AppendItem(block, request.Rank), request.Range, lease)))
        {
            return PromoteVerdict.Busy;
        }

        // The writer owns the lease from here. Other candidates for this height are wrong or no longer needed.
        _candidates.RemoveAt(index);
        DropAll();
        DeactivateOnIdle();
        return PromoteVerdict.Queued;
    }

    public Task Reject(Hash32 hash)
    {
        int index = Find(hash);
        if (index >= 0) DropAt(index);
        DeactivateIfEmpty();
        return Task.CompletedTask;
    }

    public async Task<BlockPostResult> Post(PostedBlock block)
    {
        try
        {
            return await AcceptAsync(block);
        }
        finally
        {
            DeactivateIfEmpty();
        }
    }

    private async Task<BlockPostResult> AcceptAsync(PostedBlock block)
    {
        (ulong chainId, ulong number) = BlockGrainKey.Parse(this);
        if (stores.Find(chainId) is not { } store) return new BlockPostResult(BlockPostOutcome.NotServed, null);
        if (writer.IsQueued(chainId, block.Hash)) return new BlockPostResult(BlockPostOutcome.Queued, null);

        TrustRank rank = block.Rank;
        if (await store.GetCanonicalAsync(number, CancellationToken.None) is { Rank: >= TrustRank.Signed } own)
        {
            if (own.Hash == block.Hash) return new BlockPostResult(BlockPostOutcome.Stored, null);
            if (own.Rank >= rank) return new BlockPostResult(BlockPostOutcome.Contradicted, new BlockId(number, own.Hash));
        }

        StoredBlock? above = number == ulong.MaxValue
            ? null
            : await store.GetAsync(number + 1, TrustRank.Signed, CancellationToken.None);
        TrustRank rankAbove = above is null ? TrustRank.None : await RankOfAsync(store, above.Id);
        if (rankAbove >= rank && above is not null)
        {
            // Trust passes from child to parent, so the stored child either confirms or rejects this block.
            if (above.ParentHash != block.Hash)
                return new BlockPostResult(BlockPostOutcome.Contradicted, new BlockId(number, above.ParentHash));
            rank = rankAbove;
        }

        if (rank == TrustRank.None && block.SkipQuarantine) return new BlockPostResult(BlockPostOutcome.NoRoom, null);
        if (rank == TrustRank.None) return Quarantine(block);
        if (number > 0 && await store.GetCanonicalAsync(number - 1, CancellationToken.None) is { } below
            && below.Rank >= rank && below.Hash != block.ParentHash)
        {
            return new BlockPostResult(BlockPostOutcome.Contradicted, new BlockId(number - 1, below.Hash));
        }

        return Enqueue(chainId, number, block, rank);
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        DropAll();
        return Task.CompletedTask;
    }

    /// <summary>
    /// Handles a promotion whose payload is not held here. After an earlier promotion, also by another range, the payload may be
    /// queued in the store writer or already stored.
    /// </summary>
    private async Task<PromoteVerdict> PromoteAbsentAsync(ulong chainId, BlockId block, PromoteRequest request)
    {
        DeactivateIfEmpty();
        if (writer.TryJoin(request.Range, block.Hash, request.Rank)) return PromoteVerdict.Queued;
        CanonicalEntry? canonical = stores.Find(chainId) is { } store
            ? await store.GetCanonicalAsync(block.Number, CancellationToken.None)
            : null;
        return canonical?.Hash == block.Hash ? PromoteVerdict.Stored : PromoteVerdict.Missing;
    }

    private BlockPostResult Quarantine(PostedBlock block)
    {
        if (Find(block.Hash) >= 0) return new BlockPostResult(BlockPostOutcome.Quarantined, null);
        if (_candidates.Count >= CandidatesMax || BudgetLease.TryTake(budget, block.Wire.Length, urgent: false) is not { } lease)
            return new BlockPostResult(BlockPostOutcome.NoRoom, null);
        _candidates.Add((new HeldPayload(block.Hash, block.ParentHash, block.Timestamp, block.Wire), lease));
        return new BlockPostResult(BlockPostOutcome.Quarantined, null);
    }

    private static async Task<TrustRank> RankOfAsync(IBlockStore store, BlockId block) =>
        await store.GetCanonicalAsync(block.Number, CancellationToken.None) is { } entry && entry.Hash == block.Hash
            ? entry.Rank
            : TrustRank.None;

    /// <summary>There is a grain per height, so idle ones would add up until Orleans collects them.</summary>
    private void DeactivateIfEmpty()
    {
        if (_candidates.Count == 0) DeactivateOnIdle();
    }

    private int Find(Hash32 hash) => _candidates.FindIndex(c => c.Payload.Hash == hash);

    private void DropAt(int index)
    {
        _candidates[index].Paid.Dispose();
        _candidates.RemoveAt(index);
    }

    private void DropAll()
    {
        while (_candidates.Count > 0) DropAt(_candidates.Count - 1);
    }

    private BlockPostResult Enqueue(ulong chainId, ulong number, PostedBlock block, TrustRank rank)
    {
        if (BudgetLease.TryTake(budget, block.Wire.Length, urgent: false) is not { } lease)
            return new BlockPostResult(BlockPostOutcome.NoRoom, null);
        StoredBlock stored = new(number, block.Hash, block.ParentHash, block.Timestamp, block.Wire);
        if (writer.TryEnqueue(new StoreJob(chainId, new AppendItem(stored, rank), null, lease)))
            return new BlockPostResult(BlockPostOutcome.Queued, null);
        lease.Dispose();
        return new BlockPostResult(BlockPostOutcome.NoRoom, null);
    }
}
