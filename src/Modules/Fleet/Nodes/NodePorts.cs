using OpSync.Codec.Json;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Builds the addresses of a node's ports.</summary>
internal static class NodePorts
{
    public static NodeAddress AddressOf(NodeSetup setup) => new(
        setup.ChainId, setup.Kind, new Uri(setup.Url), setup.JwtSecret is { } secret ? new JwtSecret(secret) : null,
        setup.SkipsStartCheck, setup is { Rpc: { } rpc, HasOnlyRpc: false } ? new Uri(rpc) : null)
    {
        IsReadOnly = setup.IsReadOnly,
    };

    /// <summary>Returns an execution client's regular RPC port, which never receives the JWT; or null.</summary>
    public static NodeAddress? RpcOf(NodeAddress node) => node is { Kind: NodeKind.Engine, Rpc: { } url }
        ? new NodeAddress(node.ChainId, node.Kind, url, JwtSecret: null) { IsReadOnly = true }
        : null;
}
