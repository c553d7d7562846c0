using System.Security.Cryptography;
using System.Text;
using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Derives keys that are equal for two nodes whose URLs lead to the same port of one client.</summary>
internal static class NodeEndpointKeys
{
    private const int DefaultEnginePort = 8551;
    private const int DefaultRpcPort = 8545;

    /// <summary>Returns one key for each port of the node.</summary>
    /// <param name="address">The IP address to which the host of the node's main URL resolves; null if unknown.</param>
    public static string[] Of(NodeSetup setup, string? address)
    {
        Uri url = new(setup.Url);
        if (NodeSetup.TryReadUrl(setup.Rpc, out Uri? rpc))
            return [KeyOf(url, address), KeyOf(rpc, rpc.IdnHost == url.IdnHost ? address : null)];

        // An observed client usually has only rpc, and a driven one may have only engine.
        return url.Port == DefaultEnginePort
            ? [KeyOf(url, address), KeyOf(new UriBuilder(url) { Port = DefaultRpcPort }.Uri, address)]
            : [KeyOf(url, address)];
    }

    /// <summary>A proxy can select a client by path, and on a default port by host name. The path may contain a secret.</summary>
    private static string KeyOf(Uri url, string? address)
    {
        string host = url.IsDefaultPort ? url.IdnHost : address ?? url.IdnHost;
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{host} {url.Port} {url.PathAndQuery}")));
    }
}
