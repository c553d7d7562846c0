using Microsoft.AspNetCore.Http;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Heights;

/// <summary>Resolves tags for the routes that return only stored blocks. Unlike a stream, they cannot wait for a head.</summary>
internal sealed class StoredHeads(IGrainFactory grains, LatestBlocks latest, OnDemandBlocks onDemand)
{
    /// <summary>Returns the problem of a head that fork choice does not have.</summary>
    public static IResult NoHead(GatewayChain chain, HeadsReport heads, HeadTag tag)
    {
        string name = EnumText<HeadTag>.Of(tag);
        return tag != HeadTag.Unsafe && heads.Source is null && chain.Sources is []
            ? Problem.Refused("no-head", $"This chain has no {name} head, because it has no trusted source. Set chains[].source.")
            : Problem.Deferred("no-head", $"OpSync has no {name} head yet.");
    }

    /// <returns>Either a stored canonical block or the problem.</returns>
    public async Task<(BlockId? Block, IResult? Fault)> FindAsync(GatewayChain chain, HeadTag tag)
    {
        if (tag == HeadTag.Unsafe)
        {
            BlockId? newest = await latest.FindAsync(chain.ChainId);
            return (newest, newest is null ? Problem.Deferred("no-head", "No block of this chain is stored yet.") : null);
        }

        HeadsReport heads = await grains.GetHeads(chain.ChainId).GetReport();
        if (StreamBounds.Of(heads, tag, chain.Spec.Genesis).Heads is not [var head]) return (null, NoHead(chain, heads, tag));
        string name = EnumText<HeadTag>.Of(tag);
        await onDemand.FetchAsync(chain.Spec, head, name);
        if (await grains.GetReader(chain.ChainId).GetRank(head) is not null) return (head, null);
        return (null, Problem.Deferred("no-head", $"The {name} block {head.Number} is not stored yet."));
    }
}
