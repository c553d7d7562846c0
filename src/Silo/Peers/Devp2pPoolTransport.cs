using System.Net;
using System.Net.Sockets;
using OpSync.Devp2p.Records;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Peers;

/// <summary>Connects to the discovered execution clients of one chain.</summary>
internal sealed class Devp2pPoolTransport(ExecutionNetwork network, ExecutionNetwork.Member chain) : IPeerPoolTransport
{
    public bool ExpectsGossip => false;

    public bool Owns(string id) => ExecutionKey.Is(id);

    public PeerCandidate? Match(NodeRecord record)
    {
        if (record.Has("eth2") || record.ForkId is not { } forkId || !chain.Fits(forkId)) return null;
        if ((record.GetTcp() ?? record.GetTcp(AddressFamily.InterNetworkV6)) is null) return null;
        return EnodeUrl.From(record) is { } url ? new PeerCandidate(ExecutionKey.Of(record.Id).Value, url.ToString()) : null;
    }

    /// <remarks>Every connected client offers blocks, because the eth handshake has verified its chain.</remarks>
    public IReadOnlyDictionary<string, PeerActivity> GetConnected() =>
        chain.Node.Peers.Select(static p => ExecutionKey.Of(p.Key.Id).Value).Distinct()
            .ToDictionary(static id => id, static _ => new PeerActivity(OffersBlocks: true));

    public async Task DialAsync(PeerCandidate peer, CancellationToken cancellationToken)
    {
        // On public chains, clients drop peers that have no blocks. The first blocks arrive by gossip.
        if (!chain.Blocks.HasBlocks || !EnodeUrl.TryParse(peer.Address, out EnodeUrl? url)) return;
        if (chain.Node.FindDialRecord(url.PublicKey.Id)?.DialAfter > network.Time.GetUtcNow()) return;
        IPEndPoint address = new(IPAddress.Parse(url.Host), url.TcpPort);
        await network.DialAsync(chain, url.PublicKey, [address], cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Does nothing: the eth node evicts its own peers.</summary>
    public void Release(string id)
    {
    }
}
