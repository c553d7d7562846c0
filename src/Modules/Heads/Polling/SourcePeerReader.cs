using System.Collections.Concurrent;
using System.Text.Json;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Silo;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.Polling;

/// <summary>Reads and caches the libp2p identity and peers of trusted sources.</summary>
internal sealed class SourcePeerReader(JsonRpcClient client, TimeProvider time)
{
    private const string OwnAgent = "opsync/";

    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMinutes(5);

    private readonly ConcurrentDictionary<ulong, long> _requestedAt = new();
    private readonly ConcurrentDictionary<string, SourcePeers> _bySource = new();

    /// <inheritdoc cref="IHeadSourcePoller.FindSourcePeers"/>
    public IReadOnlyList<SourcePeers> Find(ulong chainId, IReadOnlyList<SourceEndpoint> sources)
    {
        if (!_requestedAt.TryGetValue(chainId, out long at) || time.GetElapsedTime(at) >= RefreshInterval)
        {
            _requestedAt[chainId] = time.GetTimestamp();
            foreach (SourceEndpoint source in sources) DetachedWork.Run(() => RefreshAsync(source));
        }

        return [.. sources.Select(s => _bySource.GetValueOrDefault(s.Key)).OfType<SourcePeers>()];
    }

    /// <summary>A source that does not report its ID keeps its previous result.</summary>
    private async Task RefreshAsync(SourceEndpoint source)
    {
        JsonElement self = await CallAsync(source, "opp2p_self", "[]").ConfigureAwait(false);
        if (OpNodePeers.IdOf(self) is not { } id) return;

        JsonElement connected = await CallAsync(source, "opp2p_peers", "[true]").ConfigureAwait(false);
        IEnumerable<string> others = OpNodePeers.List(connected)
            .Where(static peer => !peer.Agent.StartsWith(OwnAgent, StringComparison.Ordinal))
            .Select(static peer => peer.Address);
        _bySource[source.Key] = new SourcePeers(source.DisplayAddress, id.ToString(), [.. others]);
    }

    /// <summary>Returns an undefined value if the call fails. The source's poller reports an outage.</summary>
    private async Task<JsonElement> CallAsync(SourceEndpoint source, string method, string parameters)
    {
        (JsonElement result, _) = await client.CallAsync(source, method, parameters, JsonValueKind.Object, CancellationToken.None)
            .ConfigureAwait(false);
        return result;
    }
}
