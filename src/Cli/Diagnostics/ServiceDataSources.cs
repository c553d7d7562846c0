using OpSync.Cli.Peers;
using OpSync.Cli.Remote;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Diagnostics;

/// <summary>Lists a running service's data sources for <see cref="BackfillCheck"/>. A read token is enough for that.</summary>
internal static class ServiceDataSources
{
    /// <param name="failing">The IDs of the data sources that have an incident.</param>
    /// <returns>Null if the chain has no nodes, or its status is unavailable.</returns>
    public static async Task<CheckResult?> CheckAsync(
        GatewayClient client, ChainDetailJson detail, IEnumerable<NodeReport> fleet, IEnumerable<string> failing,
        CancellationToken cancellationToken)
    {
        ChainJson chain = detail.Chain;
        NodeReport[] nodes = [.. fleet.Where(n => n.ChainId == chain.ChainId)];
        if (nodes.Length == 0 || chain.Problem is not null) return null;

        // A chain can have thousands of peers, so they are requested only if the usable ones are not enough.
        string[] usable = [.. detail.UsablePeers.Except(failing)];
        CheckResult check = Check(chain.Name, nodes, usable, []);
        if (check.Level is null) return check;
        return Check(chain.Name, nodes, usable, await PeersCommand.AllAsync(client, chain.Name, cancellationToken));
    }

    /// <param name="usable">The IDs of the peers and endpoints that take requests.</param>
    /// <param name="peers">The chain's data sources, including the clients from which the service may fetch.</param>
    public static CheckResult Check(
        string chain, IReadOnlyList<NodeReport> nodes, IReadOnlyList<string> usable, IReadOnlyList<PeerReport> peers)
    {
        DataSource[] sources =
        [
            .. usable.Select(id => Serving(id, nodes)),
            .. peers.Where(p => !usable.Contains(p.PeerId)).Select(p => ToSource(p, nodes)),
        ];
        return BackfillCheck.Evaluate(chain, sources, [.. nodes.Select(ToClient)]);
    }

    private static DataSource ToSource(PeerReport peer, IReadOnlyList<NodeReport> nodes)
    {
        // A report without chains could not be read, and a cooldown ends.
        FleetClient? client = FindClient(peer.PeerId, nodes);
        if (peer.Chains is []) return new DataSource(Serves: null, "", client);
        if (peer.Advice is not null && EndpointKey.Is(peer.PeerId))
        {
            string text = $"The endpoint {peer.PeerId} {(peer.Connected ? "" : "is unusable: ")}{peer.Problem}.";
            return new DataSource(peer.Connected ? null : false, text, client) { Advice = peer.Advice };
        }

        bool isConnected = peer is { Connected: true, GossipOnly: false, BannedUntil: null }
            && (peer.Problem.Length == 0 || peer.RestingUntil is not null);
        if (!isConnected) return new DataSource(Serves: false, "", client);
        return NodeSourceKey.Is(peer.PeerId) ? Serving(peer.PeerId, nodes) : new DataSource(Serves: null, "", client);
    }

    private static DataSource Serving(string id, IReadOnlyList<NodeReport> nodes) => FindClient(id, nodes) is { } client
        ? new DataSource(Serves: true, $"Node {client.Name} serves blocks.", client)
        : new DataSource(Serves: true, $"The peer or endpoint {id} serves blocks.") { Host = HostOfEndpoint(id) };

    private static FleetClient? FindClient(string id, IReadOnlyList<NodeReport> nodes) =>
        nodes.Where(n => n.RpcId == id || NodeSourceKey.Of(n.Name).Value == id).Select(ToClient).FirstOrDefault();

    private static FleetClient ToClient(NodeReport node) =>
        new(node.Name, node.Driver, node.SyncMode, node.RpcId is null ? HostOf(node.Address) : null);

    /// <summary>Returns the host in an ID such as <c>rpc:node.example:8545~1f0c2a9b</c>, or null for a peer's ID.</summary>
    private static string? HostOfEndpoint(string id) =>
        EndpointKey.Is(id) ? HostOf($"http://{id.Split(':', 2)[1].Split('~')[0]}") : null;

    private static string? HostOf(string url) => Uri.TryCreate(url, UriKind.Absolute, out Uri? parsed) ? parsed.IdnHost : null;
}
