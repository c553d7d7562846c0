using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Payloads;
using OpSync.Grains.Serving;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Hosting.Stores;

/// <summary>Lets a gateway read payloads from the stores, so that none passes through a grain or a silo.</summary>
/// <param name="findStore">Returns the store of a chain, or null if there is none.</param>
internal sealed class StorePayloadReader(Func<ulong, CancellationToken, ValueTask<IBlockStore?>> findStore) : IPayloadReader
{
    /// <summary>Reads the stores of this process's own silo.</summary>
    public StorePayloadReader(IBlockStores stores)
        : this((chainId, _) => ValueTask.FromResult(stores.Find(chainId)))
    {
    }

    public async Task<ServedPage> ReadAsync(
        ulong chainId, BlockPageQuery query, bool isPooled, CancellationToken cancellationToken)
    {
        IBlockStore store = await GetStoreAsync(chainId, cancellationToken);

        // Not disposed after a failed read, which may still be writing to it.
        BlockBufferScope? buffers = isPooled ? new BlockBufferScope { PageBytes = query.BytesMax } : null;
        IReadOnlyList<StoredBlock> blocks = await BlockPageReader.ReadAsync(store, query, buffers, cancellationToken);
        if (blocks.Count > 0) return new ServedPage([.. blocks.Select(ToServed)], buffers);
        buffers?.Dispose();
        return ServedPage.Empty;
    }

    public async Task<ServedBlock?> GetByHashAsync(ulong chainId, Hash32 hash, CancellationToken cancellationToken)
    {
        IBlockStore store = await GetStoreAsync(chainId, cancellationToken);
        return await store.GetAsync(hash, cancellationToken) is { } block ? ToServed(block) : null;
    }

    private async ValueTask<IBlockStore> GetStoreAsync(ulong chainId, CancellationToken cancellationToken) =>
        await findStore(chainId, cancellationToken)
        ?? throw new IOException($"Chain {chainId} has no store yet. Add the chain to a silo, and restart that silo.");

    private static ServedBlock ToServed(StoredBlock block) =>
        new(block.Id, block.ParentHash, block.Timestamp, block.Wire, block.Signature) { Header = block.Header };
}
