using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Sync.Storing;
using Orleans.Concurrency;

namespace OpSync.Grains.Serving;

/// <summary>
/// Reads pages of stored blocks. A silo has up to one activation per core, and each handles many concurrent reads, so that a
/// slow read does not block others.
/// </summary>
[StatelessWorker]
[Reentrant]
[GrainType("blockreader")]
internal sealed class BlockReaderGrain(IBlockStores stores) : Grain, IBlockReaderGrain
{
    private const int AncestorsMax = 1_024;

    private IBlockStore Store => stores.Find(ChainGrainKey.Parse(this))
        ?? throw new SiloNotReadyException($"This silo has no store for chain {ChainGrainKey.Parse(this)}.");

    public async Task<BlockPage> Read(BlockPageQuery query)
    {
        IReadOnlyList<StoredBlock> blocks = await BlockPageReader.ReadAsync(Store, query, null, CancellationToken.None);
        return new BlockPage([.. blocks.Select(ToPayload)]);
    }

    public async Task<StoredPayload?> GetByHash(Hash32 hash) =>
        await Store.GetAsync(hash, CancellationToken.None) is { } block ? ToPayload(block) : null;

    public async Task<CanonicalHeaderList> GetHeaders(BlockRange span) =>
        new(await BlockPageReader.ReadHeadersAsync(Store, span));

    public async Task<Hash32[]> GetAncestors(BlockId block, int countMax) =>
        [.. await Store.ReadAncestorsAsync(block, Math.Clamp(countMax, 1, AncestorsMax), CancellationToken.None)];

    public Task<BlockId?> GetCanonicalAncestor(BlockId descendant, ulong number) => Store.FindAncestorAsync(descendant, number);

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
        new(block.Id, block.ParentHash, block.Timestamp, block.WireArray, block.Signature) { Header = block.Header };
}
