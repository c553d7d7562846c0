using OpSync.Codec.OpStack;
using OpSync.Contracts.Nodes;
using OpSync.Devp2p.Records;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Sync.Chains;

namespace OpSync.Cli.Diagnostics;

/// <summary>Notices that <c>init</c> and <c>doctor</c> share about settings whose absence causes a failure only later.</summary>
internal static class SetupAdvice
{
    private const string EnableGossip = "Enable gossip: set chains[].signer or chains[].l1, and add an op-node to "
        + "chains[].peers, as /ip4/ADDRESS/tcp/9222/p2p/PEER-ID. Its RPC method opp2p_self returns that address.";

    /// <summary>
    /// Returns a notice for each op-node without an Engine API on its host. No RPC method reveals whether it is a light node.
    /// </summary>
    public static IEnumerable<CheckResult> FindMissingEngines(
        IReadOnlyCollection<(string About, ulong ChainId, Uri Url, NodeKind Kind)> nodes) =>
        from node in nodes
        where node.Kind == NodeKind.OpNode
            && !nodes.Any(n => n.Kind == NodeKind.Engine && n.ChainId == node.ChainId && n.Url.IdnHost == node.Url.IdnHost)
        select new CheckResult(
            node.About, Severity.Notice, "No Engine API is configured on this op-node's host.",
            "If it is a light node (--l2.follow.source), add its execution client's Engine API as a node too. A light node "
                + "that falls behind cannot catch up otherwise.")
        {
            Subjects = [$"engine of {node.About}"],
        };

    /// <summary>Returns the notice for a chain without a trusted source.</summary>
    public static CheckResult MissingSource(string chain) => new(
        chain, Severity.Notice, "The chain has no trusted source, so its safe and finalized heads do not advance.",
        "Set chains[].source to a trusted op-node or op-supernode.")
    {
        Subjects = [$"sources of {chain}"],
    };

    /// <summary>Returns a notice if a chain relies on its built-in signer address; otherwise null.</summary>
    public static CheckResult? FindMissingL1(string name, ulong chainId, bool hasL1) =>
        hasL1 || Networks.SignerOf(chainId) is null ? null : new CheckResult(
            $"signer of {name}", Severity.Notice, "No L1 endpoint is configured, so OpSync cannot follow a change of the signer.",
            "Set chains[].l1 (or run 'opsync init --l1 URL'). Otherwise gossip is rejected once the sequencer rotates its key.");

    /// <summary>True for a built-in network with interop, and for a custom chain that schedules Lagoon.</summary>
    public static bool MayHaveInterop(ChainSpec chain) => Networks.InteropTime(chain) is not null
        || (chain.Forks[Fork.Lagoon] is not null && ValueParser.NetworkOf(chain.ChainId) is null);

    /// <summary>Returns the probe result of a trusted source, or null. The root URL of an op-supernode has no heads.</summary>
    public static ProbedNode? FindSource(Uri url, ChainConfig chain, IReadOnlyDictionary<Uri, ProbedNode> probed) =>
        probed.GetValueOrDefault(url) is { Head: not null } found
            ? found
            : probed.GetValueOrDefault(new Uri(url, $"{chain.Spec.ChainId}"));

    /// <summary>Returns a notice for each host without which OpSync would receive no new blocks for the chain's nodes.</summary>
    public static IEnumerable<CheckResult> FindSinglePointsOfFailure(
        ServiceConfig config, ChainConfig chain, IReadOnlyDictionary<Uri, ProbedNode> probed)
    {
        bool hasNodes = config.Nodes.Values.Concat(config.NodeGroups.Select(static g => g.Setup))
            .Any(n => n.ChainId == chain.Spec.ChainId);
        bool hasDiscovery = config.Silo.Network.Networks.Count > 0;
        if (!hasNodes || (hasDiscovery && HasSigner(chain))) return [];

        // A new block arrives by gossip, or a trusted source reports it and a data source serves it.
        string[] gossip = [.. chain.Peers.Where(p => HasSigner(chain) && IsGossipPeer(p.Address)).Select(HostOf)];
        string[] servers = [.. chain.Endpoints.Select(static e => e.Url.IdnHost), .. chain.Peers.Select(HostOf)];
        string[] sources =
        [
            .. from source in chain.Gateway.Sources
               where FindSource(source.Url, chain, probed) is not { HasOnlyBatchedBlocks: true }
               select source.Url.IdnHost,
        ];
        return from host in gossip.Concat(sources).Concat(servers).Distinct()
               where WorksWithout(null) && !WorksWithout(host)
               select new CheckResult(
                   $"redundancy of {chain.Name}", Severity.Notice,
                   $"Every new block depends on the host {host}. If it stops, all nodes that OpSync drives stall.",
                   HasSigner(chain) ? "Add an op-node on another host to chains[].peers." : EnableGossip);

        bool WorksWithout(string? host) =>
            gossip.Any(h => h != host) || (sources.Any(h => h != host) && (hasDiscovery || servers.Any(h => h != host)));
    }

    /// <summary>Returns a notice for each observed client that supplies blocks, and also counts as a replica.</summary>
    public static IEnumerable<CheckResult> FindSourceClients(ServiceConfig config, ChainConfig chain)
    {
        Uri[] suppliers = [.. chain.Gateway.Sources.Select(static s => s.Url), .. chain.Endpoints.Select(static e => e.Url)];
        KeyValuePair<string, NodeSetup>[] replicas =
        [
            .. config.Nodes.Where(
                n => n.Value is { Kind: NodeKind.Engine, TakesNoTraffic: false } && n.Value.ChainId == chain.Spec.ChainId),
        ];
        return from node in replicas
               where replicas.Length > 1 && node.Value.IsReadOnly && node.Value.Rpc is { } rpc && suppliers.Contains(new Uri(rpc))
               select new CheckResult(
                   $"role of {node.Key}", Severity.Notice,
                   "This client supplies blocks to OpSync, and counts as a replica for fail-open and rolling restarts.",
                   "If it takes no user traffic, as is usual for the source's client, set nodes[].replica to false.");
    }

    /// <summary>True for a libp2p peer. A devp2p peer only serves blocks on request.</summary>
    public static bool IsGossipPeer(string address) => address.StartsWith('/');

    /// <summary>
    /// Checks a chain without gossip: its sources may have no unsafe blocks, or their claims may need a signature.
    /// </summary>
    public static IEnumerable<CheckResult> FindMissingGossip(
        ServiceConfig config, ChainConfig chain, IReadOnlyDictionary<Uri, ProbedNode> probed)
    {
        bool hasPeers = config.Silo.Network.Networks.Count > 0 || chain.Peers.Any(static p => IsGossipPeer(p.Address));
        if (HasSigner(chain) && hasPeers) return [];
        if (chain.Gateway.Sources.Count > 0
            && chain.Gateway.Sources.All(s => FindSource(s.Url, chain, probed) is { HasOnlyBatchedBlocks: true }))
        {
            const string text = "Nothing supplies unsafe blocks: the source has only batched blocks, and gossip is not "
                + "configured. Nodes advance only once per batch.";
            return [new CheckResult($"gossip of {chain.Name}", Severity.Warning, text, EnableGossip)];
        }

        ProbedNode?[] consensusClients =
        [
            .. chain.Gateway.Sources.Select(s => FindSource(s.Url, chain, probed))
                .Where(static s => s?.Kind != ProbedNodeKind.Execution),
        ];
        if (chain.Following.Finality == FinalityMode.Source || consensusClients is []
            || !consensusClients.All(s => MaySkipParentCheck(chain.Spec, s)))
        {
            return [];
        }

        const string cause = "No block will be finalized: gossip is not configured, and every trusted consensus client is "
            + "kona-node before 1.10.0, or base-consensus before 1.5.1. These can extend a non-canonical branch.";
        const string alternative = " Or upgrade the source, or add an op-node to chains[].source.";
        return [new CheckResult($"gossip of {chain.Name}", Severity.Warning, cause, EnableGossip + alternative)];
    }

    private static bool MaySkipParentCheck(ChainSpec chain, ProbedNode? source) =>
        source is { Kind: ProbedNodeKind.OpNode } && source.Software.Split(' ') is [var name, .. var rest]
        && !ParentCheck.IsFixedKona(chain, source.Version)   // without opp2p_self, the name is op-node
        && ParentCheck.MayBeSkipped(chain, rest.FirstOrDefault(""), name is "kona-node" or "base-consensus");

    private static bool HasSigner(ChainConfig chain) => chain.Following is not { Signer: null, L1: null };

    private static string HostOf(NamedPeer peer)
    {
        if (Multiaddr.TryParse(peer.Address, out Multiaddr? address))
            return address.IpAddress?.ToString() ?? address.Host ?? peer.Id;
        return EnodeUrl.TryParse(peer.Address, out EnodeUrl? enode) ? enode.Host : peer.Id;
    }
}
