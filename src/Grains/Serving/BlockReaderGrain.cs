using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Sync.Storing;
using Orleans.Concurrency;

namespace OpSync.Grains.Serving;

/// <summary>
/// Reads pages of stored blocks. A silo has up to one activation per core, and each handles many concurrent reads, so that a
/// waiting read does not block others.
/// </summary>
[StatelessWorker]
[Reentrant]
[GrainType("blockreader")]
internal sealed class BlockReaderGrain(IBlockStores stores, TimeProvider time) : Grain, IBlockReaderGrain
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(20);

    /// <summary>Initial polling interval of a read that waits for a block. The interval grows with each poll.</summary>
    private static readonly TimeSpan WaitStepFirst = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan WaitStepMax = TimeSpan.FromMilliseconds(500);

    private IBlockStore Store => stores.Find(ChainGrainKey.Parse(this))
        ?? throw new InvalidOperationException($"This silo has no store for chain {ChainGrainKey.Parse(this)}.");

    public async Task<BlockPage> Read(BlockPageQuery query)
    {
        if (query.First > query.Last) return new BlockPage([]);
        IBlockStore store = Store;
        long started = time.GetTimestamp();
        TimeSpan wait = query.Wait < WaitMax ? query.Wait : WaitMax;
        TimeSpan step = WaitStepFirst;
        while (true)
        {
            IReadOnlyList<StoredBlock> blocks = await BlockPageReader.ReadAsync(store, query, null, CancellationToken.None);
            if (blocks.Count > 0 || time.GetElapsedTime(started) >= wait) return new BlockPage([.. blocks.Select(ToPayload)]);
            await Task.Delay(step, time);
            step = step * 1.5 < WaitStepMax ? step * 1.5 : WaitStepMax;
        }
    }

    public async Task<StoredPayload?> GetByHash(Hash32 hash) =>
        await Store.GetAsync(hash, CancellationToken.None) is { } block ? ToPayload(block) : null;

    public async Task<BlockRunList> GetRuns(BlockRange span) =>
        new([.. await Store.GetRunsAsync(span, TrustRank.Signed, CancellationToken.None)]);

    public async Task<BlockId?> GetHead() => await Store.GetHeadAsync(TrustRank.Signed, CancellationToken.None);

    public Task Ping() => Task.CompletedTask;

    public async Task<byte?> GetRank(BlockId block) =>
        await Store.GetCanonicalAsync(block.Number, CancellationToken.None) is { Rank: >= TrustRank.Signed } entry
            && entry.Hash == block.Hash
            ? (byte)entry.Rank
            : null;

    private static StoredPayload ToPayload(StoredBlock block) =>
        new(block.Id, block.ParentHash, block.Timestamp, block.WireArray, block.Signature);
}
