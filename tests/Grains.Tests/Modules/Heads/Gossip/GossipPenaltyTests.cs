using System.Reflection;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Contracts.Peers;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Modules.Heads.Gossip;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Peers;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Heads.Gossip;

public sealed class GossipPenaltyTests
{
    /// <summary>kona-node relays a signature or key that a third party has added to a message.</summary>
    [Theory]
    [InlineData(GossipFault.MalformedRpc, 1)]
    [InlineData(GossipFault.SignedMessage, 0)]
    public async Task Protocol_violation_is_penalized_unless_an_honest_peer_may_have_relayed_it(GossipFault fault, int penalties)
    {
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        using PeerIdentity peer = PeerIdentity.Create(KeyType.Ed25519);
        IGrainFactory grains = DispatchProxy.Create<IGrainFactory, PeerGrainCounter>();
        SiloSettings settings = new() { Chains = [], State = null!, Identity = identity };
        await using BlockGossip gossip = new(
            settings, new ChainRegistry([]), null!, grains, null!, null!, null!, null!, null!, new ClusterPeerIds(), null!, null!,
            new FakeTime(), NullLogger<BlockGossip>.Instance);

        gossip.Misbehaved(peer.Id, fault);

        Assert.Equal(penalties, ((PeerGrainCounter)grains).Count);
    }

    internal class PeerGrainCounter : DispatchProxy
    {
        public int Count { get; private set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            Count++;
            return SilentGrains.Create().GetPeer("peer");
        }
    }
}
