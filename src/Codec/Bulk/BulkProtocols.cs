using System.Globalization;

namespace OpSync.Codec.Bulk;

/// <summary>
/// Protocols between OpSync peers, with one request and one response per stream: bulk headers and payloads, block ancestors,
/// state items, and peer status. They are negotiated by ID, so a peer without them is treated like any other peer.
/// </summary>
/// <remarks>
/// Integers are little-endian. A response starts with a <see cref="BulkCode"/>; an error adds a 4-byte retry delay in
/// milliseconds. A success ends with a <see cref="BulkEnd"/>, so a truncated response is never mistaken for a short one.
/// </remarks>
public static class BulkProtocols
{
    /// <summary>Size of an error response: code and retry delay.</summary>
    public const int ErrorResponseSize = 5;

    /// <summary>
    /// Size of the trailer of a successful response: end code and retry delay in milliseconds. It follows a zero length (2 bytes
    /// for headers, 4 for payloads).
    /// </summary>
    public const int EndSize = 5;

    /// <summary>Block headers, from a height down.</summary>
    public static string Headers(ulong chainId) => Id(chainId, "headers/1");

    /// <summary>Payloads of consecutive heights, ascending.</summary>
    public static string Payloads(ulong chainId) => Id(chainId, "payloads/1");

    /// <summary>A block by its hash, and its ancestors.</summary>
    public static string Ancestors(ulong chainId) => Id(chainId, "ancestors/1");

    /// <summary>Trie nodes and code of a state, by their hashes.</summary>
    public static string State(ulong chainId) => Id(chainId, "state/1");

    /// <summary>A peer's stored ranges and rate limits.</summary>
    public static string Status(ulong chainId) => Id(chainId, "status/1");

    private static string Id(ulong chainId, string name) =>
        string.Create(CultureInfo.InvariantCulture, $"/opsync/{chainId}/{name}");
}
