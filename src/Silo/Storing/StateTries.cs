using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Storing;

/// <summary>
/// The state tries of one chain. The store is opened on first use and created when the first root is requested.
/// </summary>
/// <param name="open">
/// Opens the store, creating it if the flag is set; returns null if it does not exist. The caller closes the store.
/// </param>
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

    /// <summary>Returns the store, opening it if necessary.</summary>
    /// <param name="create">True to create the store if it does not exist.</param>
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
