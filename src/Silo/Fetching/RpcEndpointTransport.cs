using Microsoft.Extensions.Options;
using OpSync.Silo.Chains;
using OpSync.Silo.Http;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Fetching;

/// <summary>The transport for the configured RPC endpoints.</summary>
internal sealed class RpcEndpointTransport(
    JsonRpcClient rpc, ChainRegistry chains, IOptionsMonitor<RpcEndpointLimits> limits, TimeProvider time) : ITransport
{
    public bool Has(PeerKey source) => Find(source) is not null;

    public SourceLink? Link(PeerKey source, LinkContext context)
    {
        if (Find(source) is not var (endpoint, chain)) return null;
        RpcSyncClient client = new(rpc, endpoint, chain.LiveSpec, limits.CurrentValue, time)
        {
            RequestsGzip = endpoint.PrefersGzip,
        };
        return new EndpointLink(endpoint, chain.LiveSpec, client, context);
    }

    private (BlockEndpoint Endpoint, ServedChain Chain)? Find(PeerKey source)
    {
        foreach (ServedChain chain in chains.Chains)
        {
            if (chain.Options.Endpoints.FirstOrDefault(e => e.Key == source) is { } endpoint) return (endpoint, chain);
        }

        return null;
    }
}
