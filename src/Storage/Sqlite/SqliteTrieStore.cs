using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Sqlite;

/// <summary>
/// The state tries of one chain in one SQLite file. Opened and closed by <see cref="DataDirectory"/>, which holds the writer
/// lock.
/// </summary>
/// <remarks>
/// Thread-safe. One thread writes while <see cref="StorageOptions.ReaderCount"/> threads read, each read seeing the latest
/// commit.
/// </remarks>
public sealed class SqliteTrieStore : ITrieStore
{
    private readonly StoreThreads<TrieWriter, TrieReader> _threads;

    private SqliteTrieStore(StoreThreads<TrieWriter, TrieReader> threads) => _threads = threads;

    public async ValueTask<IReadOnlyList<byte[]?>> GetAsync(IReadOnlyList<Hash32> hashes, CancellationToken cancellationToken)
    {
        TrieRules.ValidateHashes(hashes);
        return await _threads.ReadAsync(r => r.Get(hashes), cancellationToken).ConfigureAwait(false);
    }

    public async ValueTask<IReadOnlyList<bool>> HasAsync(IReadOnlyList<Hash32> hashes, CancellationToken cancellationToken)
    {
        TrieRules.ValidateHashes(hashes);
        return await _threads.ReadAsync(r => r.Has(hashes), cancellationToken).ConfigureAwait(false);
    }

    /// <exception cref="ArgumentException">An item is malformed, or there are more than 4,096.</exception>
    /// <exception cref="StoreFullException">The disk is full; nothing of the group was stored.</exception>
    public async ValueTask AppendAsync(IReadOnlyList<TrieItem> items, CancellationToken cancellationToken)
    {
        TrieRules.Validate(items);
        if (items.Count > 0) await _threads.WriteAsync(w => w.Append(items), cancellationToken).ConfigureAwait(false);
    }

    public ValueTask WantRootAsync(StateRoot root, CancellationToken cancellationToken) =>
        SetRootAsync(root, isComplete: false, cancellationToken);

    public ValueTask AddRootAsync(StateRoot root, CancellationToken cancellationToken) =>
        SetRootAsync(root, isComplete: true, cancellationToken);

    public ValueTask<IReadOnlyList<StateRoot>> GetWantedRootsAsync(CancellationToken cancellationToken) =>
        _threads.ReadAsync(r => r.GetRoots(isComplete: false), cancellationToken);

    public ValueTask<IReadOnlyList<StateRoot>> GetRootsAsync(CancellationToken cancellationToken) =>
        _threads.ReadAsync(r => r.GetRoots(isComplete: true), cancellationToken);

    /// <remarks>
    /// Visits every item once, about 2,000 per commit. May fail on a full disk, because the WAL needs space first.
    /// </remarks>
    public async ValueTask<long> PruneAsync(
        IReadOnlyList<Hash32> roots, Action<double> progress, CancellationToken cancellationToken)
    {
        TrieRules.ValidateHashes(roots);
        await WriteAsync(w => w.BeginSweep(roots), cancellationToken).ConfigureAwait(false);
        return await TrieSweep.RunAsync(
            () => _threads.WriteAsync(w => w.Sweep(), cancellationToken), progress).ConfigureAwait(false);
    }

    /// <summary>Reads the whole file and checks its structure and the agreement of hash index and items. Takes as long as reading
    /// all of it.</summary>
    /// <returns>What is wrong, or null.</returns>
    public ValueTask<string?> CheckIntegrityAsync(CancellationToken cancellationToken) =>
        _threads.ReadAsync(r => r.CheckIntegrity(), cancellationToken);

    /// <summary>Completes pending work and closes the file.</summary>
    public ValueTask DisposeAsync() => _threads.DisposeAsync();

    /// <summary>Opens an existing trie.db.</summary>
    internal static SqliteTrieStore Open(
        string file, bool readOnly, StorageOptions options, Func<ReadOnlyMemory<byte>, IReadOnlyList<Hash32>> childrenOf) => new(
        new StoreThreads<TrieWriter, TrieReader>(
            "trie", readOnly ? null : new TrieWriter(file, options, childrenOf), () => new TrieReader(file, options), options));

    private async ValueTask SetRootAsync(StateRoot root, bool isComplete, CancellationToken cancellationToken)
    {
        TrieRules.Validate(root);
        await WriteAsync(w => w.SetRoot(root, isComplete), cancellationToken).ConfigureAwait(false);
    }

    private async ValueTask WriteAsync(Action<TrieWriter> work, CancellationToken cancellationToken) => await _threads.WriteAsync(
        w =>
        {
            work(w);
            return 0;
        },
        cancellationToken).ConfigureAwait(false);
}
