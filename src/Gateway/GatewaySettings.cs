using System.Net;
using OpSync.Codec.Json;
using OpSync.Gateway.Hosting;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Security;

namespace OpSync.Gateway;

/// <summary>Everything the gateway needs to know. The composition root of the process fills it; nothing below reads
/// configuration.</summary>
public sealed record GatewaySettings
{
    private volatile GatewaySettings? _current;   // what was taken since

    public required IReadOnlyList<GatewayChain> Chains { get; init; }

    /// <summary>The cluster whose grains it asks; null where a silo is in the same host.</summary>
    public GatewayCluster? Cluster { get; init; }

    /// <summary>Addresses to listen on; port 0 takes a free one. Without a token only loopback addresses are allowed.</summary>
    public IReadOnlyList<IPEndPoint> Listen { get; init; } = [new IPEndPoint(IPAddress.Loopback, DefaultPort)];

    /// <summary>The port of <c>opsync up</c>: 8545 and 8551 belong to execution clients, 9545 to op-node.</summary>
    public const int DefaultPort = 8645;

    /// <summary>Access tokens. None, and no <see cref="JwtSecret"/>: callers on this machine may do everything.</summary>
    public IReadOnlyList<GatewayToken> Tokens { get => _current?.Tokens ?? field; init; } = [];

    /// <summary>Secret of HS256 tokens as engine APIs use them, 32 bytes; null for none. Who holds it has every scope.</summary>
    public JwtSecret? JwtSecret { get => _current is { } current ? current.JwtSecret : field; init; }

    /// <summary>Reads need no token.</summary>
    public bool OpenRead { get => _current?.OpenRead ?? field; init; }

    /// <summary>Host names that requests may be sent to, besides addresses and localhost; none for every name. A page of another site
    /// whose name is made to resolve to this machine shows by its name.</summary>
    public IReadOnlyList<string> Hosts { get => _current?.Hosts ?? field; init; } = [];

    /// <summary>Stands for every origin in <see cref="CorsOrigins"/>.</summary>
    public const string EveryOrigin = "*";

    /// <summary>Origins of web pages that may call from a browser; none for the gateway's own page only. Where no token is configured they
    /// may read.</summary>
    public IReadOnlyList<string> CorsOrigins { get; init; } = [];

    public GatewayLimits Limits { get => _current?.Limits ?? field; init; } = new();

    public RpcLimits RpcLimits { get => _current?.RpcLimits ?? field; init; } = new();

    /// <summary>Where metrics and traces are sent with OTLP; null for nowhere.</summary>
    public Uri? OtlpEndpoint { get; init; }

    public string Version { get; init; } = "0";

    /// <summary>Peer id of the silo in the same process; null where there is none.</summary>
    public string? Identity { get; init; }

    /// <summary>True if some way to prove a scope is configured.</summary>
    public bool HasCredentials => Tokens.Count > 0 || JwtSecret is not null;

    /// <summary>Goes on with newer settings, as far as they can change while the gateway runs: who gets in, the limits, and
    /// the sources and fork times of the chains.</summary>
    public void Update(GatewaySettings current)
    {
        _current = current;
        foreach (GatewayChain chain in Chains)
        {
            if (current.Chains.FirstOrDefault(c => c.ChainId == chain.ChainId) is { } newer) chain.Update(newer);
        }
    }
}

/// <summary>An access token as the configuration knows it: never the token itself.</summary>
/// <param name="Name">For logs and limits.</param>
/// <param name="Hash">SHA-256 of the token's UTF-8 bytes, 32 bytes.</param>
public sealed record GatewayToken(string Name, byte[] Hash, GatewayScopes Scopes);
