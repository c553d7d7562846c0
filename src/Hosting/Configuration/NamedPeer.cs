using OpSync.Devp2p.Records;
using OpSync.Libp2p.Multiaddrs;

namespace OpSync.Hosting.Configuration;

/// <summary>A user-specified peer: a libp2p multiaddr or the enode URL of an execution client.</summary>
/// <param name="Id">The key of the peer's grain.</param>
internal sealed record NamedPeer(string Id, string Address)
{
    /// <param name="option">The option or setting to mention in the error.</param>
    /// <exception cref="UsageException">The text is neither a multiaddr nor an enode URL.</exception>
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
                    + "'admin_nodeInfo' returns an execution client's enode URL.");
    }
}
