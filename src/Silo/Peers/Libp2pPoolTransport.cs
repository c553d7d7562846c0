using System.Net.Sockets;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Records;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Swarms;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Peers;

/// <summary>Connects to the discovered consensus clients and OpSync instances of one chain.</summary>
/// <param name="gossip">Null if this silo follows no chain.</param>
internal sealed class Libp2pPoolTransport(ulong chainId, Swarm swarm, Gossipsub? gossip, PeerLinks links, ClusterPeerIds silos)
    : IPeerPoolTransport
{
    private readonly string[] _topics = [.. BlockTopic.Versions.Select(v => BlockTopic.Name(chainId, v))];

    public bool ExpectsGossip => gossip?.IsSubscribed(_topics[0]) == true;

    /// <summary>Returns the libp2p peer of a record, or null if it is on another chain or has no TCP port.</summary>
    public static PeerCandidate? ToCandidate(NodeRecord record, ulong chainId)
    {
        if (record.OpStackChainId != chainId || record.Has("eth2")) return null;
        if ((record.GetTcp() ?? record.GetTcp(AddressFamily.InterNetworkV6)) is not { } endpoint) return null;
        byte[] compressed = new byte[NodePublicKey.CompressedSize];
        record.PublicKey.WriteCompressed(compressed);
        PeerId id = PeerId.FromPublicKey(PublicKey.Create(KeyType.Secp256k1, compressed));
        return new PeerCandidate(id.ToString(), Multiaddr.FromEndPoint(endpoint).WithPeerId(id).ToString());
    }

    public bool Owns(string id) => PeerId.TryParse(id, out _);

    public PeerCandidate? Match(NodeRecord record) => ToCandidate(record, chainId);

    /// <remarks>Omits the other silos of the cluster, which only relay what their own peers send.</remarks>
    public IReadOnlyDictionary<string, PeerActivity> GetConnected()
    {
        Dictionary<PeerId, SubscriberStatus> subscribers = gossip?.GetSubscribers(_topics) ?? [];
        Dictionary<string, PeerActivity> connected = [];
        foreach (ConnectionInfo connection in swarm.Connections)
        {
            PeerId peer = connection.Peer;
            if (silos.Contains(new PeerKey(peer.ToString()))) continue;
            bool isLocal = !PublicAddress.IsPublic(connection.RemoteIp);
            bool isInbound = connection.IsInbound || connected.GetValueOrDefault(peer.ToString()).IsInbound;
            connected[peer.ToString()] = subscribers.TryGetValue(peer, out SubscriberStatus status)
                ? new PeerActivity(OffersBlocks: true, status.SinceDelivery, status.IsInMesh, isLocal, isInbound)
                : new PeerActivity(OffersBlocks: links.Serves(peer, chainId), IsInbound: isInbound);
        }

        return connected;
    }

    public async Task DialAsync(PeerCandidate peer, CancellationToken cancellationToken)
    {
        if (Multiaddr.TryParse(peer.Address, out Multiaddr? address))
            await swarm.DialAsync(address.PeerId, [address], mayUseReserve: false, cancellationToken).ConfigureAwait(false);
    }

    public void Release(string id)
    {
        if (!PeerId.TryParse(id, out PeerId? peer) || links.IsWanted(new PeerKey(id))) return;

        // A peer that dialed this silo may be fetching blocks from it.
        if (!swarm.Connections.Any(c => c.Peer == peer && c.IsInbound)) swarm.Disconnect(peer, "supplies no blocks");
    }
}
