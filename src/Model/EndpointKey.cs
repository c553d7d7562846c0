using System.Security.Cryptography;
using System.Text;

namespace OpSync.Model;

/// <summary>The names of RPC endpoints among the peers: <c>rpc:HOST</c>, with a port where it is not the usual one.</summary>
/// <remarks>A path or a user in the URL is often a secret. So the name has a few digits of its hash in its place:
/// <c>rpc:node.example~1f0c2a9b</c>.</remarks>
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

    /// <summary>True for the name of an endpoint. All other peers have a base58 id.</summary>
    public static bool Is(string peer)
    {
        ArgumentNullException.ThrowIfNull(peer);
        return peer.Length is > 4 and <= LengthMax && peer.StartsWith(Prefix, StringComparison.Ordinal)
            && peer.All(static c => char.IsAsciiLetterOrDigit(c) || AllowedSymbols.Contains(c, StringComparison.Ordinal));
    }
}
