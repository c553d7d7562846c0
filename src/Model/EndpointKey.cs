using System.Security.Cryptography;
using System.Text;

namespace OpSync.Model;

/// <summary>Peer keys of RPC endpoints: <c>rpc:HOST</c>, followed by the port if it is not the default.</summary>
/// <remarks>
/// The path or user info of a URL is often a secret, so the key contains only a few digits of its hash:
/// <c>rpc:node.example~1f0c2a9b</c>.
/// </remarks>
public static class EndpointKey
{
    private const string Prefix = "rpc:";
    private const string AllowedSymbols = ".-_:[]~";
    private const int LengthMax = 280;

    /// <summary>The key of an endpoint.</summary>
    public static PeerKey Of(Uri url)
    {
        ArgumentNullException.ThrowIfNull(url);
        string host = url.IdnHost.Contains(':', StringComparison.Ordinal) ? $"[{url.IdnHost}]" : url.IdnHost;
        string port = url.IsDefaultPort ? "" : $":{url.Port}";
        bool isPlain = url.PathAndQuery == "/" && url.UserInfo.Length == 0;
        byte[] rest = SHA256.HashData(Encoding.UTF8.GetBytes($"{url.UserInfo}@{url.PathAndQuery}"));
        return new PeerKey(
            $"{Prefix}{host.ToLowerInvariant()}{port}{(isPlain ? "" : "~" + Convert.ToHexStringLower(rest[..4]))}");
    }

    /// <summary>Returns true for the key of an RPC endpoint. A libp2p peer has a base58 ID instead.</summary>
    public static bool Is(string peer)
    {
        ArgumentNullException.ThrowIfNull(peer);
        return peer.Length is > 4 and <= LengthMax && peer.StartsWith(Prefix, StringComparison.Ordinal)
            && peer.All(static c => char.IsAsciiLetterOrDigit(c) || AllowedSymbols.Contains(c, StringComparison.Ordinal));
    }
}
