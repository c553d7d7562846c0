using System.Collections.Concurrent;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Postgres;

/// <summary>The block stores from which a gateway reads. It connects on demand, and never creates a chain.</summary>
/// <remarks>Thread-safe. A read holds a connection only while it copies one page into memory.</remarks>
public sealed class PostgresGatewayStores : IAsyncDisposable
{
    /// <summary>Default pool size. Half of it reads blocks, and the rest is rarely opened.</summary>
    private const int ConnectionsMax = 8;

    private readonly PostgresDatabase _database;
    private readonly ConcurrentDictionary<ulong, PostgresBlockStore> _stores = [];

    /// <param name="chainIds">All chains. Each is limited to its share of the connections before the others are read.</param>
    public PostgresGatewayStores(PostgresOptions options, IEnumerable<ulong> chainIds)
    {
        _database = PostgresDatabase.Create(options with { ConnectionsMax = ConnectionsMax, IsForReads = true }, time: null);
        foreach (ulong chainId in chainIds) _database.ReadGateOf(chainId);
    }

    /// <summary>Returns a chain's store, or null if no silo has created it yet.</summary>
    /// <exception cref="DatabaseRefusedException">The chain ID is bound to another genesis.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached.</exception>
    public async ValueTask<IBlockStore?> FindAsync(ChainIdentity chain, CancellationToken cancellationToken)
    {
        if (_stores.TryGetValue(chain.ChainId, out PostgresBlockStore? known)) return known;
        object? isBound = await _database.RunAsync(
            _database.StateGate,
            c => c.ScalarAsync("SELECT EXISTS (SELECT 1 FROM opsync_chains WHERE chain_id = $1)", unchecked((long)chain.ChainId)),
            cancellationToken).ConfigureAwait(false);
        if (isBound is not true) return null;
        return _stores.GetOrAdd(chain.ChainId, await _database.OpenBlocksAsync(chain, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Returns a function that tells whether a standby server may have responded to a read since this call.</summary>
    public Func<bool> WatchForStandby() => _database.WatchForStandby();

    public ValueTask DisposeAsync() => _database.DisposeAsync();
}
