using OpSync.Gateway.Rpc;
using OpSync.Silo.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses a chain's RPC endpoints and their priority for block requests.</summary>
internal sealed class RpcEndpointConfigParser(SettingValues values)
{
    private const int EndpointsMax = 64;

    /// <param name="others">The chains parsed so far.</param>
    public IReadOnlyList<BlockEndpoint> Parse(
        int index, IReadOnlyList<TrustedSourceSettings> sources, IEnumerable<ChainConfig> others)
    {
        Setting<IReadOnlyList<string>> setting = Settings.ChainEndpoints[index];
        List<BlockEndpoint> endpoints = [];
        foreach (BlockEndpoint endpoint in values.Get(setting, t => Read(t, sources)))
        {
            if (others.SelectMany(static c => c.Endpoints).Any(e => e.Key == endpoint.Key))
                values.AddError(setting, $"{endpoint.Address} is already an endpoint of another chain.");
            else if (!endpoints.Exists(e => e.Key == endpoint.Key)) endpoints.Add(endpoint);
        }

        if (endpoints.Count > EndpointsMax)
            values.AddError(setting, $"{endpoints.Count} endpoints exceed the limit of {EndpointsMax}.");
        return endpoints;
    }

    public RpcEndpointLimits Limits() => new() { Rate = values.Get(Settings.FetchEndpointRate) };

    public NodeSourceOptions NodeSources() => new(
        values.Get(Settings.FetchFromNodes),
        values.Get(Settings.FetchPrefer, static t => t switch
        {
            "trusted" or "p2p" => PeerPreference.Last,
            "fastest" => PeerPreference.Usual,
            _ => throw new UsageException($"'{t}' is not trusted, p2p or fastest."),
        }));

    /// <summary>Parses an endpoint URL. The error omits the URL because it may contain an API key.</summary>
    public static Uri Url(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? url)
            && url is { Scheme: "http" or "https" or "ws" or "wss", Host.Length: > 0 }
            ? url
            : throw new UsageException(
                "An endpoint is not an http, https, ws or wss URL. In a user name or password, write %23 for # and %2F for /.");

    private BlockEndpoint Read(string text, IReadOnlyList<TrustedSourceSettings> sources)
    {
        Uri url = Url(text);
        bool isTrusted = sources.Any(s => url.IdnHost.Equals(s.Url.IdnHost, StringComparison.OrdinalIgnoreCase));
        PeerPreference order = values.Get(Settings.FetchPrefer) switch
        {
            "trusted" => isTrusted ? PeerPreference.First : PeerPreference.Usual,
            "p2p" => PeerPreference.Last,
            _ => PeerPreference.Usual,   // NodeSources rejects other values
        };
        return new BlockEndpoint(url, order, sources.FirstOrDefault(s => s.Url == url)?.Headers ?? []);
    }
}
