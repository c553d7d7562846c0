namespace OpSync.Sync.Peers;

/// <summary>An RPC endpoint that is asked for the blocks of one chain. Each block is checked, so nobody needs to trust
/// it.</summary>
/// <param name="Url">Where: http, https, ws or wss. A user and password in it are sent as such.</param>
/// <param name="Order">When it is asked, compared with the peers.</param>
/// <param name="Headers">Headers that each request carries.</param>
public sealed record BlockEndpoint(Uri Url, PeerPreference Order, IReadOnlyList<(string Name, string Value)> Headers)
{
    /// <summary>Its name among the peers.</summary>
    public PeerKey Key { get; } = EndpointKey.Of(Url);

    /// <summary>Its address for people. A path or a user is often a secret, and is left out.</summary>
    public string Address { get; } = Url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);
}
