using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>
/// Stores the world state of one chain: trie nodes, contract code and preimages by key, and the roots whose state is complete.
/// </summary>
/// <remarks>
/// <para>A key is a hash, with all bits inverted for code (<see cref="OpSync.Codec.StateTrie.StateAccount.CodeKey"/>). A deployed
/// contract's code can equal the bytes of a trie node, and such code must not count as proof of a subtree.</para>
/// <para>A node is appended only after all its descendants, so a stored node implies that its entire subtree is stored. The
/// caller computes the hashes. Reads may run in parallel with the single writer.</para>
/// <para>Fetching and pruning are mutually exclusive. A fetch first marks its root as wanted. Nothing is deleted until that root
/// is added or removed, so items that were appended or found remain stored. Appending requires a wanted root.</para>
/// <para>Infrastructure faults throw; a full disk throws <see cref="StoreFullException"/>.</para>
/// </remarks>
public interface ITrieStore : IAsyncDisposable
{
    /// <summary>Reads items of any kind.</summary>
    /// <param name="hashes">At most 4,096, and fewer if a remote caller chooses them: each may be 48 KiB of code.</param>
    /// <returns>One entry per hash, in order; null if the item is not stored.</returns>
    ValueTask<IReadOnlyList<byte[]?>> GetAsync(IReadOnlyList<Hash32> hashes, CancellationToken cancellationToken);

    /// <summary>Checks which items are stored. A stored node implies its entire subtree.</summary>
    /// <param name="hashes">At most 4,096.</param>
    /// <returns>One entry per hash, in order.</returns>
    ValueTask<IReadOnlyList<bool>> HasAsync(IReadOnlyList<Hash32> hashes, CancellationToken cancellationToken);

    /// <summary>Appends the items in order, in one commit. Idempotent. All items are durable on return.</summary>
    /// <param name="items">Children before their parents, at most 4,096.</param>
    /// <param name="cancellationToken">Observed only before the commit begins.</param>
    /// <exception cref="InvalidOperationException">No root is marked as wanted.</exception>
    ValueTask AppendAsync(IReadOnlyList<TrieItem> items, CancellationToken cancellationToken);

    /// <summary>Durably marks a root as wanted, meaning that it is being fetched. Idempotent.</summary>
    /// <param name="root">The block and the state root in its header.</param>
    ValueTask WantRootAsync(StateRoot root, CancellationToken cancellationToken);

    /// <summary>The roots that are wanted and not added yet, by ascending block number.</summary>
    ValueTask<IReadOnlyList<StateRoot>> GetWantedRootsAsync(CancellationToken cancellationToken);

    /// <summary>Marks a root as complete and retained, and clears its wanted mark. Idempotent.</summary>
    /// <param name="root">The block and the state root in its header.</param>
    /// <exception cref="InvalidOperationException">The root node is not stored.</exception>
    ValueTask AddRootAsync(StateRoot root, CancellationToken cancellationToken);

    /// <summary>The roots that are kept, by ascending block number.</summary>
    ValueTask<IReadOnlyList<StateRoot>> GetRootsAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Removes retained or wanted roots, and deletes the items that no retained root needs. Preimages are deleted with the last
    /// root.
    /// </summary>
    /// <param name="roots">Roots to remove, at most 4,096; empty to resume an unfinished prune.</param>
    /// <param name="progress">Receives the completed fraction, 0 to 1, between steps.</param>
    /// <param name="cancellationToken">Cancels between steps; the next call resumes the work.</param>
    /// <returns>Number of items deleted. While another root is wanted, the roots are removed but nothing is deleted.</returns>
    ValueTask<long> PruneAsync(IReadOnlyList<Hash32> roots, Action<double> progress, CancellationToken cancellationToken);
}

/// <summary>Convenience overloads for the trie store.</summary>
public static class TrieStoreExtensions
{
    /// <summary>Prunes without reporting progress.</summary>
    public static ValueTask<long> PruneAsync(
        this ITrieStore store, IReadOnlyList<Hash32> roots, CancellationToken cancellationToken) =>
        store.PruneAsync(roots, static _ => { }, cancellationToken);
}

/// <summary>The kind of data in a trie item.</summary>
public enum TrieItemKind
{
    /// <summary>A node of the account trie or of a storage trie.</summary>
    Node = 0,

    /// <summary>Code of a contract.</summary>
    Code = 1,

    /// <summary>An address or a storage slot, whose hash is a key of a trie.</summary>
    Preimage = 2,
}

/// <summary>A trie node, contract code or a preimage.</summary>
/// <param name="Hash">
/// The key: the Keccak-256 hash of the bytes. For code, <see cref="OpSync.Codec.StateTrie.StateAccount.CodeKey"/> of that hash.
/// </param>
/// <param name="Bytes">The hashed bytes: at most 1 KiB for a node, 48 KiB for code, and 20 or 32 bytes for a preimage.</param>
public readonly record struct TrieItem(Hash32 Hash, ReadOnlyMemory<byte> Bytes, TrieItemKind Kind = TrieItemKind.Node);

/// <summary>A block and the root of its state.</summary>
/// <param name="Root">State root of its header.</param>
public readonly record struct StateRoot(BlockId Block, Hash32 Root);
