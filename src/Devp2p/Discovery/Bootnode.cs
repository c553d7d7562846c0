using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery;

/// <summary>A bootstrap node. Its ENR is requested from it, so an enode URL is sufficient.</summary>
public sealed record Bootnode(NodePublicKey PublicKey, string Host, int UdpPort)
{
    /// <summary>Reads an enode URL, or a record in its text form that has an address.</summary>
    public static bool TryParse(string? text, [NotNullWhen(true)] out Bootnode? node)
    {
        node = null;
        if (EnodeUrl.TryParse(text, out EnodeUrl? url))
        {
            if (url.UdpPort > 0) node = new Bootnode(url.PublicKey, url.Host, url.UdpPort);
        }
        else if (NodeRecord.TryParse(text, out NodeRecord? record)
            && (record.GetUdp() ?? record.GetUdp(AddressFamily.InterNetworkV6)) is { } udp)
        {
            node = new Bootnode(record.PublicKey, udp.Address.ToString(), udp.Port);
        }

        return node is not null;
    }
}
