using OpSync.Codec.Json;

namespace OpSync.Sync.Peers;

/// <summary>
/// An RPC endpoint that serves the blocks of one chain. Each block is verified, so the endpoint need not be trusted.
/// </summary>
/// <param name="Url">An http, https, ws or wss URL. A user name and password in it are sent as credentials.</param>
/// <param name="Order">Its precedence relative to peers.</param>
/// <param name="Headers">Headers sent with each request.</param>
public sealed record BlockEndpoint(Uri Url, PeerPreference Order, IReadOnlyList<(string Name, string Value)> Headers)
{
    /// <summary>The endpoint's peer key.</summary>
    public PeerKey Key { get; } = EndpointKey.Of(Url);

    /// <summary>The address for display. The path and user info are omitted, because they often contain secrets.</summary>
    public string Address { get; } = Url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    /// <summary>The secret that signs a token for each request to an Engine API port; otherwise null.</summary>
    public JwtSecret? JwtSecret { get; init; }

    /// <summary>
    /// True if responses should be compressed, which makes blocks 3.7 times smaller. On a loopback link, that only costs CPU
    /// time. A client with an Engine API port needs that time to execute blocks.
    /// </summary>
    public bool PrefersGzip => !Url.IsLoopback && JwtSecret is null;
}
