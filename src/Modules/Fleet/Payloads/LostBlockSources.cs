using Microsoft.Extensions.Options;
using OpSync.Modules.Fleet.Reading;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.Sync.Peers;

namespace OpSync.Modules.Fleet.Payloads;

/// <summary>Selects the data sources for one chain's lost blocks, and keeps their clients. Not thread-safe.</summary>
internal sealed class LostBlockSources(
    ServedChain chain, JsonRpcClient rpc, NodeSourceTransport fleet, IOptionsMonitor<RpcEndpointLimits> limits, TimeProvider time)
{
    /// <summary>Clients that are tried per block. Those that this silo drives lack the block too.</summary>
    private const int FleetClientsMax = 8;

    /// <summary>Time for which a source that failed is tried last.</summary>
    private static readonly TimeSpan DemotionDuration = TimeSpan.FromMinutes(1);

    private Dictionary<PeerKey, Source> _sources = [];

    /// <summary>Returns clients of the fleet, then RPC endpoints, then those of both that failed recently.</summary>
    public Source[] Select()
    {
        ulong chainId = chain.Spec.ChainId;
        Source[] nodes = [.. fleet.ReadableNodesOf(chainId).Select(node => Of(node.Key, node.Value))];
        Source[] endpoints = [.. chain.Options.Endpoints.Where(e => !fleet.IsBlocked(chainId, e.Key)).Select(Of)];
        _sources = nodes.Concat(endpoints).DistinctBy(static s => s.Key).ToDictionary(static s => s.Key);
        return [.. nodes.OrderBy(IsDemoted).Take(FleetClientsMax).Concat(endpoints).OrderBy(IsDemoted)];
    }

    private bool IsDemoted(Source source) => source.FailedAt is { } at && time.GetElapsedTime(at) < DemotionDuration;

    private Source Of(PeerKey key, NodeSource node) =>
        Find(key) is { Node: { } previous } known && node.HasSameLink(previous)
            ? known : Create(key, fleet.Rpc, node.Rpc ?? node.Engine, node);

    private Source Of(BlockEndpoint endpoint) =>
        Find(endpoint.Key) is { } known && known.Endpoint == endpoint ? known : Create(endpoint.Key, rpc, endpoint, node: null);

    private Source? Find(PeerKey key) =>
        _sources.GetValueOrDefault(key) is { } known && known.Limits == limits.CurrentValue ? known : null;

    private Source Create(PeerKey key, JsonRpcClient pool, BlockEndpoint endpoint, NodeSource? node)
    {
        RpcEndpointLimits current = limits.CurrentValue;
        RpcSyncClient client = new(pool, endpoint, chain.LiveSpec, current, time);
        return new Source(key, client, endpoint, current, node);
    }

    /// <summary>A client, and the settings with which it was created.</summary>
    internal sealed record Source(
        PeerKey Key, RpcSyncClient Client, BlockEndpoint Endpoint, RpcEndpointLimits Limits, NodeSource? Node)
    {
        /// <summary>Timestamp at which the latest request failed; null if it returned the block.</summary>
        public long? FailedAt { get; set; }
    }
}
