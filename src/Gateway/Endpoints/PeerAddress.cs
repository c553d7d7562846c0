using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace OpSync.Gateway.Endpoints;

/// <summary>Basic validation of peer addresses in the gateway. The silo's parser is authoritative.</summary>
internal static class PeerAddress
{
    private const string Base58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
    private const int AddressLengthMax = 256;
    private const int EnodeLengthMax = 512;

    /// <summary>
    /// Returns the peer ID of a TCP multiaddr or the execution client ID of an enode URL, or null for any other text.
    /// </summary>
    public static string? PeerIdOf(string address)
    {
        if (ExecutionKey.OfUrl(address) is { } client) return address.Length <= EnodeLengthMax ? client.Value : null;
        if (address.Length > AddressLengthMax) return null;
        string[] parts = Clean(address).Split('/');
        bool isKnown = parts switch
        {
            ["", "dnsaddr", var host, "p2p", _] => IsHost("dns", host),   // the DNS records contain the ports
            ["", var kind, var host, "tcp", var port, "p2p", _] => IsHost(kind, host)
                && ushort.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out ushort number) && number > 0,
            _ => false,
        };
        return isKnown && IsPeerId(parts[^1]) ? parts[^1] : null;
    }

    /// <summary>
    /// Normalizes an address as the silo does: removes trailing slashes and a host's trailing dot, and replaces /ipfs/ with
    /// /p2p/.
    /// </summary>
    public static string Clean(string address) =>
        address.TrimEnd('/').Replace("./", "/", StringComparison.Ordinal).Replace("/ipfs/", "/p2p/", StringComparison.Ordinal);

    /// <summary>Validates a host. IPv4 addresses must have four parts, although .NET also accepts a single number.</summary>
    private static bool IsHost(string kind, string host) => kind switch
    {
        "ip4" => IPAddress.TryParse(host, out IPAddress? address)
            && address.AddressFamily == AddressFamily.InterNetwork && address.ToString() == host,
        "ip6" => IPAddress.TryParse(host, out IPAddress? address) && address.AddressFamily == AddressFamily.InterNetworkV6,
        "dns" or "dns4" or "dns6" => Uri.CheckHostName(host) == UriHostNameType.Dns,
        _ => false,
    };

    /// <summary>True for the name of a peer, of an RPC endpoint or of an execution client.</summary>
    public static bool IsName(string text) =>
        IsPeerId(text) || EndpointKey.Is(text) || ExecutionKey.Is(text) || NodeSourceKey.Is(text);

    /// <summary>True for base58 text of the length of a peer id: a multihash of an Ed25519, secp256k1 or RSA key.</summary>
    public static bool IsPeerId(string text) => text.Length is >= 44 and <= 60 && !text.AsSpan().ContainsAnyExcept(Base58);
}
