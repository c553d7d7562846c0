using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization;

namespace OpSync.Contracts.Nodes;

/// <summary>A node's address and driver settings.</summary>
[GenerateSerializer, Immutable, Alias("opsync.node-setup")]
public sealed record NodeSetup
{
    /// <summary>Value of the <c>driver</c> setting for an op-supernode.</summary>
    public const string Supernode = "op-supernode";

    /// <summary>Value of the <c>driver</c> setting for a client that has no driver other than OpSync.</summary>
    public const string SoleDriver = "opsync";

    /// <summary>The node's chain id.</summary>
    [Id(0)] public required ulong ChainId { get; init; }

    /// <summary>The API through which the node receives blocks.</summary>
    [Id(1)] public required NodeKind Kind { get; init; }

    /// <summary>URL of its Engine API, or of the RPC of an op-node.</summary>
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

    /// <summary>
    /// True if the node is driven by an op-supernode, which must be its only driver. OpSync then only monitors it.
    /// </summary>
    [Id(10)] public bool HasSupernode { get; init; }

    /// <summary>True if the client has no other driver. OpSync then drives it immediately and never goes on standby.</summary>
    [Id(11), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] public bool IsSoleDriver { get; init; }

    /// <summary>
    /// The settings that the node must still have for this change to apply (compare-and-swap); null to replace any. Silos before
    /// 0.3.0 ignore it. A new grain method would instead move every node off those silos during an upgrade.
    /// </summary>
    [Id(12), JsonIgnore] public NodeSetup? Expected { get; init; }

    /// <summary>True if the node may be set up before its client has started, as a discovered pod is.</summary>
    [Id(60), JsonIgnore] public bool HasStartupGrace { get; init; }

    /// <summary>Parses a node URL with scheme http, https, ws or wss. An Engine API accepts all of them on one port.</summary>
    public static bool TryReadUrl(string? text, [NotNullWhen(true)] out Uri? url) =>
        Uri.TryCreate(text, UriKind.Absolute, out url) && url.Scheme is "http" or "https" or "ws" or "wss";
}
