using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Contracts.Nodes;

namespace OpSync.Gateway.Json;

/// <summary>Changes to a node's settings. An omitted or null setting keeps its value.</summary>
/// <remarks>Applies in the same way to a stored node and to an entry of the configuration file.</remarks>
internal sealed record NodeEditJson
{
    private static readonly string[] EngineSettings = ["engine", "jwtSecret", "rpc", "driver", "head"];

    /// <summary>Name or id of the node's chain.</summary>
    public string? Chain { get; init; }

    /// <summary>URL of the Engine API of an execution client.</summary>
    public string? Engine { get; init; }

    /// <summary>Secret of that Engine API: 64 hex digits.</summary>
    public string? JwtSecret { get; init; }

    /// <summary>URL of the client's regular JSON-RPC endpoint; empty to remove it.</summary>
    public string? Rpc { get; init; }

    /// <summary>URL of the RPC of an op-node. Removes the settings of an execution client.</summary>
    public string? OpNode { get; init; }

    /// <summary><c>newest</c>, <c>safe</c>, <c>finalized</c>, or a delay such as <c>1h</c>.</summary>
    public string? Head { get; init; }

    /// <summary><c>observe</c>, <c>any</c>, <c>opsync</c> or <c>op-supernode</c>.</summary>
    public string? Driver { get; init; }

    /// <summary><c>consensus-layer</c> or <c>execution-layer</c>.</summary>
    public string? SyncMode { get; init; }

    /// <summary>True to skip to the safe head when checking the client's heads against L1 at sync start.</summary>
    public bool? SkipSyncStartCheck { get; init; }

    /// <summary>Returns the edit for a node with this driver. A new op-node URL must not end observe mode.</summary>
    public NodeEditJson KeepObserved(string? driver) =>
        OpNode is not null && driver == NodeSetup.Observe ? this with { Driver = Driver ?? driver } : this;

    /// <summary>Returns the changes as a JSON merge patch (RFC 7396), in which null removes a setting.</summary>
    public JsonObject ToPatch()
    {
        JsonObject patch = [];
        if (OpNode is not null)
        {
            foreach (string setting in EngineSettings) patch[setting] = null;
        }

        if (Chain is not null) patch["chain"] = Chain;
        if (Engine is not null) patch["engine"] = Engine;
        if (Engine is not null || OpNode is not null) patch["opNode"] = OpNode;
        if (JwtSecret is not null) patch["jwtSecret"] = JwtSecret;
        if (Rpc is not null) patch["rpc"] = Rpc.Length == 0 ? null : Rpc;
        if (Head is not null) patch["head"] = NodeSpec.NormalizeHead(Head);
        if (Driver is not null) patch["driver"] = NodeSpec.NormalizeDriver(Driver);
        if (SyncMode is not null) patch["syncMode"] = SyncMode;
        if (SkipSyncStartCheck is { } skips) patch["skipSyncStartCheck"] = skips ? true : null;
        return patch;
    }

    /// <summary>Returns a node with the changes applied.</summary>
    public NodePostJson ApplyTo(NodePostJson node)
    {
        JsonObject merged = JsonSerializer.SerializeToNode(node, GatewayJson.Default.NodePostJson)!.AsObject();
        foreach ((string setting, JsonNode? value) in KeepObserved(node.Driver).ToPatch())
        {
            if (value is null) merged.Remove(setting);
            else merged[setting] = value.DeepClone();
        }

        return merged.Deserialize(GatewayJson.Default.NodePostJson)!;
    }
}
