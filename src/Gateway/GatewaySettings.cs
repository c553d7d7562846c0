using System.Net;
using OpSync.Codec.Json;
using OpSync.Gateway.Hosting;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Security;

namespace OpSync.Gateway;

/// <summary>
/// All gateway settings. The process's composition root supplies them; the gateway reads no configuration itself.
/// </summary>
public sealed record GatewaySettings
{
    public required IReadOnlyList<GatewayChain> Chains { get; init; }

    /// <summary>The cluster to connect to, or null if a silo runs in the same host.</summary>
    public GatewayCluster? Cluster { get; init; }

    /// <summary>Addresses to listen on; port 0 takes a free one. Without a token only loopback addresses are allowed.</summary>
    public IReadOnlyList<IPEndPoint> Listen { get; init; } = [new IPEndPoint(IPAddress.Loopback, DefaultPort)];

    /// <summary>The port of <c>opsync up</c>: 8545 and 8551 belong to execution clients, 9545 to op-node.</summary>
    public const int DefaultPort = 8645;

    /// <summary>Access tokens. With no tokens and no <see cref="JwtSecret"/>, local callers can read and sync.</summary>
    public IReadOnlyList<GatewayToken> Tokens { get; init; } = [];

    /// <summary>32-byte secret for HS256 JWTs as used by the Engine API, or null. Such JWTs grant every scope.</summary>
    public JwtSecret? JwtSecret { get; init; }

    /// <summary>Reads need no token.</summary>
    public bool OpenRead { get; init; }

    /// <summary>Local callers also have the scope admin. Has no effect once <see cref="HasCredentials"/> is true.</summary>
    public bool OpenAdmin { get; init; }

    /// <summary>
    /// Allowed host names, in addition to IP addresses and localhost. Empty allows any name. Protects against DNS rebinding.
    /// </summary>
    public IReadOnlyList<string> Hosts { get; init; } = [];

    /// <summary>Wildcard for <see cref="CorsOrigins"/>.</summary>
    public const string EveryOrigin = "*";

    /// <summary>
    /// Origins allowed to call from a browser. Empty allows only the dashboard. If no token is configured, these origins have
    /// read access.
    /// </summary>
    public IReadOnlyList<string> CorsOrigins { get; init; } = [];

    public GatewayLimits Limits { get; init; } = new();

    public RpcLimits RpcLimits { get; init; } = new();

    /// <summary>OTLP endpoint for metrics and traces, or null to disable export.</summary>
    public Uri? OtlpEndpoint { get; init; }

    public string Version { get; init; } = "0";

    /// <summary>Peer id of the silo in the same process; null where there is none.</summary>
    public string? Identity { get; init; }

    /// <summary>
    /// True if a token or a JWT secret is configured, or was before a reload. Removing the last one must not open the gateway.
    /// </summary>
    public bool HasCredentials { get => field || Tokens.Count > 0 || JwtSecret is not null; private init; }

    /// <summary>
    /// Returns a copy with the settings that support hot reload taken from another snapshot. Each chain keeps its name and its
    /// shared <see cref="GatewayChain.LiveSpec"/>.
    /// </summary>
    public GatewaySettings WithReloaded(GatewaySettings updated) => this with
    {
        HasCredentials = HasCredentials,
        Tokens = updated.Tokens,
        JwtSecret = updated.JwtSecret,
        OpenRead = updated.OpenRead,
        Hosts = updated.Hosts,
        Limits = updated.Limits,
        RpcLimits = updated.RpcLimits,
        Chains =
        [
            .. Chains.Select(chain => (updated.Chains.FirstOrDefault(c => c.ChainId == chain.ChainId) ?? chain)
                with { Name = chain.Name, LiveSpec = chain.LiveSpec }),
        ],
    };
}

/// <summary>A configured access token. Holds only the hash, never the token itself.</summary>
/// <param name="Name">The team that owns the token. Tokens with one name share their limits and their ranges.</param>
/// <param name="Hash">SHA-256 of the token's UTF-8 bytes, 32 bytes.</param>
public sealed record GatewayToken(string Name, byte[] Hash, GatewayScopes Scopes)
{
    /// <summary>The file with the token or its hash; null if the configuration has the hash itself.</summary>
    public string? File { get; init; }

    /// <summary>True if <see cref="File"/> could not be read, although it may exist.</summary>
    public bool IsUnread { get; init; }

    /// <summary>The time of a JWT's <c>exp</c> claim; null if the token does not expire.</summary>
    public DateTimeOffset? Expires { get; init; }
}
