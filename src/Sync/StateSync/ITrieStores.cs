using OpSync.Codec.Primitives;

namespace OpSync.Sync.StateSync;

/// <summary>The states of each chain that this process serves.</summary>
public interface ITrieStores
{
    /// <summary>The states of a chain; null if the chain is not served here, or has none.</summary>
    ValueTask<ITrieStore?> FindAsync(ulong chainId, CancellationToken cancellationToken);

    /// <summary>The same where a root is about to be wanted: the store is made if there is none.</summary>
    /// <returns>Null if this process keeps no states of the chain.</returns>
    ValueTask<ITrieStore?> GetOrCreateAsync(ulong chainId, CancellationToken cancellationToken);

    /// <summary>Whether the chain's newest states are to be fetched and kept without an order.</summary>
    bool IsFollowed(ulong chainId);

    /// <summary>Reads the state root in the header of a stored block.</summary>
    /// <param name="block">The block. Its header is checked against the hash.</param>
    /// <returns>Null if the block is not stored here.</returns>
    Task<Hash32?> FindRootAsync(ulong chainId, BlockId block, CancellationToken cancellationToken);
}
