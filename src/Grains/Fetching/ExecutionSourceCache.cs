using OpSync.Contracts.Ranges;

namespace OpSync.Grains.Fetching;

/// <summary>
/// Caches the available execution clients and RPC endpoints of a chain. Queries the chain grain at most once a second.
/// </summary>
internal sealed class ExecutionSourceCache(IGrainFactory grains, ulong chainId, TimeProvider time)
{
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(1);

    private PeerKey[] _clients = [];
    private long? _refreshedAt;

    /// <summary>All data sources that the chain listed at the last refresh, whether available or not.</summary>
    public IReadOnlyList<PeerKey> Listed { get; private set; } = [];

    /// <summary>Returns the clients and endpoints in the operator's order of preference.</summary>
    public async Task<IReadOnlyList<PeerKey>> FindAsync()
    {
        if (_refreshedAt is { } before && time.GetElapsedTime(before) < RefreshInterval) return _clients;
        ChainReport chain = await grains.GetChain(chainId).GetReport();
        _refreshedAt = time.GetTimestamp();
        Listed = [.. chain.SourceIds.Select(static id => new PeerKey(id))];
        return _clients =
        [
            .. chain.AvailablePeers.Where(static o => IsExecution(o.Peer.Value))
                .OrderBy(static o => o.Order switch { PeerPreference.First => 0, PeerPreference.Usual => 1, _ => 2 })
                .Select(static o => o.Peer),
        ];
    }

    /// <summary>Returns true for the key of an execution client, a node of the fleet or an RPC endpoint.</summary>
    public static bool IsExecution(string id) => EndpointKey.Is(id) || ExecutionKey.Is(id) || NodeSourceKey.Is(id);
}
