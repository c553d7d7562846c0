using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Sync.StateSync;

/// <summary>The state of one chain: trie nodes, contract code and preimages by their keys, and the roots that are
/// whole.</summary>
/// <remarks>
/// <para>A key is a hash; that of code has every bit turned (<see cref="OpSync.Codec.StateTrie.StateAccount.CodeKey"/>). Anybody may
/// deploy a contract whose code is the bytes of a node, and such code proves no subtree.</para>
/// <para>A node is appended only after everything below it, so that a stored node proves its whole subtree. What is given is
/// hashed by the caller. Reads may run in parallel with the one writer.</para>
/// <para>Fetching and pruning take turns. Whoever fetches a root wants it first; from then until the root is added or forgotten
/// nothing is deleted, so that what was appended or found stored stays. Nothing is appended without a wanted root.</para>
/// <para>Infrastructure faults are exceptions; disk full is <see cref="StoreFullException"/>.</para>
/// </remarks>
public interface ITrieStore : IAsyncDisposable
{
    /// <summary>Reads items of any kind.</summary>
    /// <param name="hashes">At most 4,096, and fewer where others choose them: each may be code of 48 KiB.</param>
    /// <returns>One entry per hash, in order; null where it is not stored.</returns>
    ValueTask<IReadOnlyList<byte[]?>> GetAsync(IReadOnlyList<Hash32> hashes, CancellationToken cancellationToken);

    /// <summary>Which items are stored: of a node, with everything below it.</summary>
    /// <param name="hashes">At most 4,096.</param>
    /// <returns>One entry per hash, in order.</returns>
    ValueTask<IReadOnlyList<bool>> HasAsync(IReadOnlyList<Hash32> hashes, CancellationToken cancellationToken);

    /// <summary>Appends in one commit, in order. Idempotent. When it returns, everything is durable.</summary>
    /// <param name="items">Children before their parents, at most 4,096.</param>
    /// <param name="cancellationToken">Honoured before the commit begins, not within it.</param>
    /// <exception cref="InvalidOperationException">No root is wanted.</exception>
    ValueTask AppendAsync(IReadOnlyList<TrieItem> items, CancellationToken cancellationToken);

    /// <summary>Notes durably that a root is being fetched. Idempotent.</summary>
    /// <param name="root">The block and the state root in its header.</param>
    ValueTask WantRootAsync(StateRoot root, CancellationToken cancellationToken);

    /// <summary>The roots that are wanted and not added yet, by ascending block number.</summary>
    ValueTask<IReadOnlyList<StateRoot>> GetWantedRootsAsync(CancellationToken cancellationToken);

    /// <summary>Keeps a root, which is not wanted any more then. Idempotent.</summary>
    /// <param name="root">The block and the state root in its header.</param>
    /// <exception cref="InvalidOperationException">The node of the root is not stored.</exception>
    ValueTask AddRootAsync(StateRoot root, CancellationToken cancellationToken);

    /// <summary>The roots that are kept, by ascending block number.</summary>
    ValueTask<IReadOnlyList<StateRoot>> GetRootsAsync(CancellationToken cancellationToken);

    /// <summary>Forgets roots, kept or wanted, and deletes what no kept root needs. Preimages go with the last root.</summary>
    /// <param name="roots">Roots to forget, at most 4,096; none to go on with what was left.</param>
    /// <param name="progress">Is told between steps which part of the work is done, 0 to 1.</param>
    /// <param name="cancellationToken">Cancels between steps; the next call goes on.</param>
    /// <returns>Items deleted. While another root is wanted, roots are forgotten and nothing is deleted.</returns>
    ValueTask<long> PruneAsync(IReadOnlyList<Hash32> roots, Action<double> progress, CancellationToken cancellationToken);
}

/// <summary>Shorter forms of calls.</summary>
public static class TrieStoreExtensions
{
    /// <summary>Prunes where nobody watches.</summary>
    public static ValueTask<long> PruneAsync(
        this ITrieStore store, IReadOnlyList<Hash32> roots, CancellationToken cancellationToken) =>
        store.PruneAsync(roots, static _ => { }, cancellationToken);
}

/// <summary>What the bytes of an item are.</summary>
public enum TrieItemKind
{
    /// <summary>A node of the account trie or of a storage trie.</summary>
    Node = 0,

    /// <summary>Code of a contract.</summary>
    Code = 1,

    /// <summary>An address or a storage slot, whose hash is a key of a trie.</summary>
    Preimage = 2,
}

/// <summary>A trie node, a piece of code or a preimage.</summary>
/// <param name="Hash">Its key: Keccak-256 of the bytes, and of code <see cref="OpSync.Codec.StateTrie.StateAccount.CodeKey"/> of
/// that.</param>
/// <param name="Bytes">As they are hashed: at most 1 KiB of a node, 48 KiB of code, 20 or 32 bytes of a preimage.</param>
public readonly record struct TrieItem(Hash32 Hash, ReadOnlyMemory<byte> Bytes, TrieItemKind Kind = TrieItemKind.Node);

/// <summary>A block and the root of its state.</summary>
/// <param name="Root">State root of its header.</param>
public readonly record struct StateRoot(BlockId Block, Hash32 Root);
