using OpSync.Contracts.Ranges;

namespace OpSync.Grains.Fetching;

/// <summary>The execution clients and RPC endpoints of a chain that can be asked. The chain is asked for them once a second,
/// however many calls come.</summary>
internal sealed class ExecutionSourceCache(IGrainFactory grains, ulong chainId, TimeProvider time)
{
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(1);

    private PeerKey[] _clients = [];
    private long? _refreshedAt;

    /// <summary>Finds them, in the operator's order.</summary>
    public async Task<IReadOnlyList<PeerKey>> FindAsync()
    {
        if (_refreshedAt is { } before && time.GetElapsedTime(before) < RefreshInterval) return _clients;
        ChainReport chain = await grains.GetChain(chainId).GetReport();
        _refreshedAt = time.GetTimestamp();
        return _clients =
        [
            .. (chain.AvailablePeers ?? []).Where(static o => EndpointKey.Is(o.Peer.Value) || ExecutionKey.Is(o.Peer.Value))
                .OrderBy(static o => o.Order switch { PeerPreference.First => 0, PeerPreference.Usual => 1, _ => 2 })
                .Select(static o => o.Peer),
        ];
    }
}
