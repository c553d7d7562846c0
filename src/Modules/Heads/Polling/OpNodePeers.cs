using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;

namespace OpSync.Modules.Heads.Polling;

/// <summary>Parses an op-node's responses to <c>opp2p_self</c> and <c>opp2p_peers</c>.</summary>
internal static class OpNodePeers
{
    /// <summary>Maximum number of peers per node, and of addresses per peer.</summary>
    private const int CountMax = 16;

    /// <summary>Returns a peer's ID; null if it is missing or invalid.</summary>
    public static PeerId? IdOf(JsonElement peer) =>
        peer.Member("peerID").Text() is { } text && PeerId.TryParse(text, out PeerId? id) ? id : null;

    /// <summary>Returns a peer's TCP addresses.</summary>
    public static IEnumerable<Multiaddr> AddressesOf(JsonElement peer)
    {
        foreach (JsonElement item in peer.Member("addresses").Items().Take(CountMax))
        {
            if (item.Text() is { } text && Multiaddr.TryParse(text, out Multiaddr? address) && address.TcpPort is not null)
            {
                yield return address;
            }
        }
    }

    /// <summary>Returns each peer's first address, with its ID, and its user agent.</summary>
    public static IEnumerable<(string Address, string Agent)> List(JsonElement response)
    {
        if (response.Member("peers") is not { ValueKind: JsonValueKind.Object } peers) yield break;

        foreach (JsonElement peer in peers.EnumerateObject().Take(CountMax).Select(static p => p.Value))
        {
            if (IdOf(peer) is { } id && AddressesOf(peer).FirstOrDefault() is { } address)
            {
                yield return (address.WithPeerId(id).ToString(), peer.Member("userAgent").Text() ?? "");
            }
        }
    }
}
