using OpSync.Cli.Peers;
using OpSync.Cli.Remote;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Diagnostics;

/// <summary>Checks that a running service has a data source for a block that gossip misses.</summary>
internal static class ServiceBackfillCheck
{
    /// <returns>Null if the chain has no nodes, or its status is unavailable.</returns>
    public static async Task<CheckResult?> RunAsync(
        GatewayClient client, ChainJson chain, IEnumerable<NodeReport> fleet, CancellationToken cancellationToken)
    {
        NodeReport[] nodes = [.. fleet.Where(n => n.ChainId == chain.ChainId)];
        if (nodes.Length == 0 || chain.Problem is not null) return null;
        if (chain.UsablePeers > 0)
            return BackfillRule.Supplied(chain.Name, $"Connected peers and endpoints that serve blocks: {chain.UsablePeers}.");
        return Evaluate(chain.Name, nodes, await PeersCommand.AllAsync(client, chain.Name, cancellationToken));
    }

    /// <summary>Evaluates a chain that has no usable peer or endpoint.</summary>
    /// <param name="sources">The chain's data sources, including the clients from which the service may fetch.</param>
    public static CheckResult Evaluate(string chain, IReadOnlyList<NodeReport> nodes, IReadOnlyList<PeerReport> sources)
    {
        HashSet<string> connected =
        [
            .. from source in sources
               where source is { Connected: true, GossipOnly: false, BannedUntil: null }
               where source.Problem.Length == 0 || source.RestingUntil is not null
               select source.PeerId,
        ];
        if (nodes.FirstOrDefault(n => NodeSetup.IsReadOnlyDriver(n.Driver) && connected.Contains(KeyOf(n))) is { } independent)
            return BackfillRule.Supplied(chain, $"Node {independent.Name} serves blocks, and does not depend on OpSync.");

        // A cooldown ends, and a client with its own op-node has the block. A report without chains could not be read.
        NodeReport[] dependents = [.. nodes.Where(static n => BackfillRule.DependsOnOpSync(n.Driver, n.SyncMode))];
        bool mayBeSupplied = connected.Except(dependents.Select(KeyOf)).Any() || sources.Any(static s => s.Chains is []);
        return BackfillRule.Unsupplied(
            chain, "No usable peer or endpoint serves blocks, so nodes can stall at the first block that OpSync misses.",
            dependents.Select(static n => n.Name), mayBeSupplied);
    }

    private static string KeyOf(NodeReport node) => NodeSourceKey.Of(node.Name).Value;
}
