using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>The trie stores of the chains that this process serves.</summary>
public interface ITrieStores
{
    /// <summary>Returns a chain's trie store, or null if the chain is not served here or has no store.</summary>
    ValueTask<ITrieStore?> FindAsync(ulong chainId, CancellationToken cancellationToken);

    /// <summary>Returns a chain's trie store, creating it if necessary. Used before a root is marked as wanted.</summary>
    /// <returns>Null if this process stores no states for the chain.</returns>
    ValueTask<ITrieStore?> GetOrCreateAsync(ulong chainId, CancellationToken cancellationToken);

    /// <summary>Returns true if the chain's latest states are fetched and retained automatically.</summary>
    bool IsFollowed(ulong chainId);

    /// <summary>Reads the state root in the header of a stored block.</summary>
    /// <param name="block">The block. Its header is checked against the hash.</param>
    /// <returns>Null if the block is not stored here.</returns>
    Task<Hash32?> FindRootAsync(ulong chainId, BlockId block, CancellationToken cancellationToken);
}
