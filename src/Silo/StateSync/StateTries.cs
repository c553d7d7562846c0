using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.StateSync;

namespace OpSync.Silo.StateSync;

/// <summary>The states of one chain. Their store is opened when it is first used, and made when the first root is
/// wanted.</summary>
/// <param name="open">Opens the store, or makes it if it is told to; null if there is none. Whoever gave this closes it.</param>
public sealed class StateTries(Func<bool, CancellationToken, Task<ITrieStore?>> open)
{
    private readonly SemaphoreSlim _gate = new(1);
    private volatile ITrieStore? _store;

    /// <summary>The states in a data directory.</summary>
    public static StateTries In(DataDirectory directory) => new((create, _) =>
        Task.FromResult<ITrieStore?>(create || directory.HasTrie ? directory.OpenTrie(TrieLinks.Below) : null));

    /// <summary>The states in a database.</summary>
    public static StateTries In(PostgresDatabase database, ChainIdentity chain) => new(async (create, cancellationToken) =>
        create || await database.HasTrieAsync(chain, cancellationToken).ConfigureAwait(false)
            ? await database.OpenTrieAsync(chain, TrieLinks.Below, cancellationToken).ConfigureAwait(false)
            : null);

    /// <summary>Opens the store, or gives the one that is open.</summary>
    /// <param name="create">True to make it if there is none.</param>
    public async ValueTask<ITrieStore?> FindAsync(bool create, CancellationToken cancellationToken)
    {
        if (_store is { } known) return known;
        await _gate.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            return _store ??= await open(create, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _gate.Release();
        }
    }
}
