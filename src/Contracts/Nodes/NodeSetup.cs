using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization;

namespace OpSync.Contracts.Nodes;

/// <summary>A node's address and driver settings.</summary>
[GenerateSerializer, Immutable, Alias("opsync.node-setup")]
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
public sealed record NodeSetup
{
    /// <summary>Value of the <c>driver</c> setting for an op-supernode.</summary>
    public const string Supernode = "op-supernode";

    /// <summary>Value of the <c>driver</c> setting for a client that has no driver other than OpSync.</summary>
    public const string SoleDriver = "opsync";

    /// <summary>Value of the <c>driver</c> setting for a node that OpSync must not change.</summary>
    public const string Observe = "observe";

    /// <summary>The node's chain id.</summary>
    [Id(0)] public required ulong ChainId { get; init; }

    /// <summary>The API through which the node receives blocks.</summary>
    [Id(1)] public required NodeKind Kind { get; init; }

    /// <summary>URL of its Engine API, or of the RPC of an op-node. See also <see cref="HasOnlyRpc"/>.</summary>
    [Id(2)] public required string Url { get; init; }

    /// <summary>Secret of the Engine API, 32 bytes; null for none.</summary>
    [Id(3)] public byte[]? JwtSecret { get; init; }

    /// <summary>Whether OpSync or the client itself fetches blocks when the client is far behind.</summary>
    [Id(4)] public NodeSyncMode SyncMode { get; init; }

    /// <summary>True to skip to the safe head when checking the client's heads against L1 at sync start.</summary>
    [Id(5)] public bool SkipsStartCheck { get; init; }

    /// <summary>True if the node is defined in the configuration.</summary>
    [Id(6)] public bool IsConfigured { get; init; }

    /// <summary>URL of an execution client's regular JSON-RPC endpoint, used to query the hardforks it knows; or null.</summary>
    [Id(7)] public string? Rpc { get; init; }

    /// <summary>
    /// Lagging head at which an execution client is held: <c>safe</c>, <c>finalized</c>, or a delay such as <c>1h</c>; null for
    /// the tip.
    /// </summary>
    [Id(8)] public string? Head { get; init; }

    /// <summary>
    /// Human-readable description of what the setup is missing, such as a file that does not exist yet; or null.
    /// </summary>
    [Id(9), JsonPropertyName("lacks")] public string? SetupProblem { get; init; }

    /// <summary>Stored form of <see cref="Driver"/>: set for <c>op-supernode</c> and <c>observe</c>.</summary>
    [Id(10)] public bool HasSupernode { get; init; }

    /// <summary>Stored form of <see cref="Driver"/>: set for <c>opsync</c> and <c>observe</c>.</summary>
    [Id(11), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] public bool IsSoleDriver { get; init; }

    /// <summary>
    /// The settings that the node must still have for this change to apply (compare-and-swap); null to replace any.
    /// </summary>
    [Id(12), JsonIgnore] public NodeSetup? Expected { get; init; }

    /// <summary>True if the node may be set up before its client has started, as a discovered pod is.</summary>
    [Id(60), JsonIgnore] public bool HasStartupGrace { get; init; }

    /// <summary>True if the node takes no user traffic, so that it never counts as a replica.</summary>
    /// <remarks>Only a file sets it. It is not sent to the HA pair, whose other instance may reject an unknown member.</remarks>
    [Id(140), JsonIgnore] public bool TakesNoTraffic { get; init; }

    /// <summary>True if this change comes from the other instance of the HA pair. Not stored.</summary>
    [Id(160), JsonIgnore] public bool IsReplicated { get; init; }

    /// <summary>The <c>driver</c> setting; null for standby and failover.</summary>
    /// <remarks>Observe mode sets both flags. Stored documents and the pair's messages encode it that way.</remarks>
    [JsonIgnore]
    public string? Driver => (HasSupernode, IsSoleDriver) switch
    {
        (true, true) => Observe,
        (true, false) => Supernode,
        (false, true) => SoleDriver,
        _ => null,
    };

    /// <summary>True if OpSync must not change the node.</summary>
    [JsonIgnore] public bool IsReadOnly => IsReadOnlyDriver(Driver);

    /// <summary>True for a read-only client without an Engine API. <see cref="Url"/> then repeats <see cref="Rpc"/>.</summary>
    [JsonIgnore]
    public bool HasOnlyRpc => this is { IsReadOnly: true, Kind: NodeKind.Engine, JwtSecret: null }
        && TryReadUrl(Rpc, out Uri? rpc) && TryReadUrl(Url, out Uri? url) && rpc == url;

    /// <summary>True for the values of <see cref="Driver"/> with which OpSync only monitors a node.</summary>
    public static bool IsReadOnlyDriver(string? driver) => driver is Observe or Supernode;

    /// <summary>Returns the settings with another <see cref="Driver"/>.</summary>
    public NodeSetup WithDriver(string? driver) =>
        this with { HasSupernode = IsReadOnlyDriver(driver), IsSoleDriver = driver is Observe or SoleDriver };

    /// <summary>Returns the settings in observe mode, unless they are already read-only.</summary>
    public NodeSetup AsReadOnly() => IsReadOnly ? this : WithDriver(Observe);

    /// <summary>
    /// Returns the JWT secret, and each URL with more than a host and a port. Any path or query can contain a key.
    /// </summary>
    public IEnumerable<string> GetSecrets()
    {
        if (JwtSecret is not null) yield return Convert.ToHexStringLower(JwtSecret);
        foreach (string? text in (string?[])[Url, Rpc])
        {
            if (TryReadUrl(text, out Uri? url) && url is not { UserInfo: "", PathAndQuery: "/" }) yield return url.AbsoluteUri;
        }
    }

    /// <summary>Returns the scheme, host and port of <see cref="Url"/>, which contain no secret.</summary>
    public string GetAddress() => new Uri(Url).GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    /// <summary>Returns a key that identifies the client under any node name; null without a valid URL.</summary>
    /// <remarks>
    /// It is stored unencrypted. It omits the user and the password, so it neither confirms a guess nor changes with them. The
    /// path is needed because a proxy can select a client by it, and is hashed because it may contain a key.
    /// </remarks>
    public string? GetClientKey() => TryReadUrl(Url, out Uri? url)
        ? Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{url.IdnHost} {url.Port} {url.PathAndQuery}")))
        : null;

    /// <summary>Parses a node URL with scheme http, https, ws or wss. An Engine API accepts all of them on one port.</summary>
    public static bool TryReadUrl(string? text, [NotNullWhen(true)] out Uri? url) =>
        Uri.TryCreate(text, UriKind.Absolute, out url) && url.Scheme is "http" or "https" or "ws" or "wss";
}
