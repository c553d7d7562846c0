using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Receipts;

namespace OpSync.Grains.Fetching;

/// <summary>
/// Caches the execution clients and RPC endpoints of a chain. Queries the chain grain at most once a second.
/// </summary>
internal sealed class ExecutionSourceCache(IGrainFactory grains, ulong chainId, TimeProvider time)
{
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(1);

    private ReceiptSource[] _sources = [];
    private long? _refreshedAt;

    /// <summary>All data sources that the chain listed at the last refresh, whether available or not.</summary>
    public IReadOnlyList<PeerKey> Listed { get; private set; } = [];

    /// <summary>Returns the clients and endpoints that may be asked, in the operator's order, then the last resorts.</summary>
    public async Task<IEnumerable<PeerKey>> FindAsync() =>
        (await FindAllAsync()).Where(static s => s.Condition != SourceCondition.Unavailable).Select(static s => s.Key);

    /// <summary>Returns the same with their conditions, and then the unavailable ones.</summary>
    public async Task<IReadOnlyList<ReceiptSource>> FindAllAsync()
    {
        if (_refreshedAt is { } before && time.GetElapsedTime(before) < RefreshInterval) return _sources;
        ChainReport chain = await grains.GetChain(chainId).GetReport();
        _refreshedAt = time.GetTimestamp();
        Listed = [.. chain.SourceIds.Select(static id => new PeerKey(id))];
        IEnumerable<ReceiptSource> available = chain.AvailablePeers
            .OrderBy(static o => o.Order switch { PeerPreference.First => 0, PeerPreference.Usual => 1, _ => 2 })
            .Select(o => new ReceiptSource(o.Peer, IsFailing(o.Peer) ? SourceCondition.Failing : SourceCondition.Healthy));
        IEnumerable<ReceiptSource> resting =
            (chain.LastResortIds ?? []).Select(static id => new ReceiptSource(new PeerKey(id), SourceCondition.Resting));
        IEnumerable<ReceiptSource> others =
            Listed.Select(key => new ReceiptSource(key, SourceCondition.Unavailable, ProblemOf(key).Problem ?? ""));
        IEnumerable<ReceiptSource> all = available.Concat(resting).Concat(others).DistinctBy(static s => s.Key);
        return _sources = [.. all.Where(static s => IsExecution(s.Key.Value))];

        PeerProblem ProblemOf(PeerKey source) => Array.Find(chain.PeerProblems, p => p.PeerId == source.Value);

        bool IsFailing(PeerKey source) => ProblemOf(source).Failure?.Data == FetchedData.Receipts;
    }

    /// <summary>Returns true for the key of an execution client, a node of the fleet or an RPC endpoint.</summary>
    public static bool IsExecution(string id) => EndpointKey.Is(id) || ExecutionKey.Is(id) || NodeSourceKey.Is(id);
}
