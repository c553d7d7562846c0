using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>Peer keys of execution clients: <c>eth:</c> followed by the node ID as 64 hex digits.</summary>
public static class ExecutionKey
{
    private const string Prefix = "eth:";
    private const int PointSize = 64;

    /// <summary>The key of a node.</summary>
    /// <param name="nodeId">Keccak-256 of its public key.</param>
    public static PeerKey Of(Hash32 nodeId) => new(Prefix + nodeId.ToString()[2..]);

    /// <summary>Returns the key of the node in a URL of the form <c>enode://KEY@HOST:PORT</c>.</summary>
    /// <returns>Null for any other string.</returns>
    public static PeerKey? OfUrl(string url)
    {
        Span<byte> point = stackalloc byte[PointSize];
        return Uri.TryCreate(url, UriKind.Absolute, out Uri? uri)
            && uri is { Scheme: "enode", Host.Length: > 0, Port: > 0, UserInfo.Length: 2 * PointSize }
            && Convert.FromHexString(uri.UserInfo, point, out _, out _) == System.Buffers.OperationStatus.Done
            ? Of(Keccak256.Hash(point)) : null;
    }

    /// <summary>Returns true for the key of an execution client.</summary>
    public static bool Is(string peer)
    {
        ArgumentNullException.ThrowIfNull(peer);
        return peer.Length == Prefix.Length + (2 * Hash32.Size) && peer.StartsWith(Prefix, StringComparison.Ordinal)
            && peer.AsSpan(Prefix.Length).IndexOfAnyExcept("0123456789abcdef") < 0;
    }
}
