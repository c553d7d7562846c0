using OpSync.Devp2p.Records;
using OpSync.Libp2p.Multiaddrs;

namespace OpSync.Hosting.Configuration;

/// <summary>A peer as people name it: by the multiaddr of a libp2p peer, or by the URL of an execution client.</summary>
/// <param name="Id">The name of its grain.</param>
internal sealed record NamedPeer(string Id, string Address)
{
    /// <param name="option">Who says so, for the error.</param>
    /// <exception cref="UsageException">It is neither.</exception>
    public static NamedPeer Read(string option, string text)
    {
        if (!text.StartsWith("enode:", StringComparison.OrdinalIgnoreCase))
        {
            Multiaddr address = ValueParser.Address(option, text, needsPeer: true);
            return new NamedPeer(address.PeerId!.ToString(), address.ToString());
        }

        return EnodeUrl.TryParse(text, out EnodeUrl? url) && url.TcpPort > 0
            ? new NamedPeer(ExecutionKey.Of(url.PublicKey.Id).Value, url.ToString())
            : throw new UsageException(
                $"{option} '{text}' is not enode://KEY@HOST:PORT, where KEY has 128 hex digits. "
                    + "'admin_nodeInfo' of an execution client tells its own.");
    }
}
