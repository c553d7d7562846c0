using OpSync.Codec.OpStack;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Hosting.Configuration;
using OpSync.Modules.Fleet.Driving;
using OpSync.Silo.Hosting;

namespace OpSync.Cli.Diagnostics;

/// <summary>Notices about nodes and trusted sources that respond. Each notice names all nodes that it applies to.</summary>
/// <param name="nodes">All nodes, including those of DNS names.</param>
/// <param name="prober">The prober that has probed the nodes and sources.</param>
internal sealed class FleetAdvice(ServiceConfig config, IReadOnlyList<KeyValuePair<string, NodeSetup>> nodes, NodeProber prober)
{
    /// <summary>Returns the notices that follow from the finished probes.</summary>
    public IEnumerable<CheckResult> Evaluate()
    {
        CheckResult?[] results =
        [
            .. config.NodeGroups.Select(CheckPodNames), .. config.Chains.Select(CheckClients),
            .. config.Chains.Select(CheckVersions),
        ];
        return results.OfType<CheckResult>();
    }

    public async Task<IEnumerable<CheckResult>> CheckMethodsAsync(CancellationToken cancellationToken)
    {
        CheckResult?[] results =
        [
            await CheckOutputMethodAsync(cancellationToken),
            .. await Task.WhenAll(config.Chains.Select(chain => CheckDependencySetAsync(chain, cancellationToken))),
        ];
        return results.OfType<CheckResult>();
    }

    /// <summary>Only a notice, because a new pod is named after its address until DNS has its name.</summary>
    private CheckResult? CheckPodNames(NodeGroup group) => Notice(
        $"names of {group.Name}", nodes.Select(static n => n.Key).Where(n => group.HasPodNames && group.AddressOf(n) is not null),
        "These nodes have no pod name, so a canary cannot select them",
        "Use the StatefulSet's name as nodes[].name, and its serviceName as the host (fleet.statefulSet and fleet.service).");

    /// <summary>Only a notice, because a fork of op-geth reports the same name.</summary>
    private CheckResult? CheckClients(ChainConfig chain) => Notice(
        $"clients of {chain.Name}",
        from node in nodes
        where node.Value.ChainId == chain.Spec.ChainId && chain.Spec.Forks[Fork.Karst] is not null
        where ResultOf(node.Value)?.Software == ClientName.Geth
        select node.Key,
        "These nodes run op-geth, which cannot follow a chain past the Karst hardfork", "Replace it with op-reth.");

    /// <summary>Only a notice, because a derived client has its own version numbers.</summary>
    private CheckResult? CheckVersions(ChainConfig chain)
    {
        if (chain.Spec.Forks[Fork.Lagoon] is null || ValueParser.NetworkOf(chain.Spec.ChainId) is null) return null;
        IEnumerable<(string Name, ProbedNode? Found)> servers =
        [
            .. nodes.Where(n => n.Value.ChainId == chain.Spec.ChainId).Select(n => (n.Key, ResultOf(n.Value))),
            .. chain.Gateway.Sources.Where(static s => s.Kind != SourceKind.Supernode)
                .Select(s => (s.Url.Authority, SetupAdvice.FindSource(s.Url, chain, prober.Results))),
        ];
        return Notice(
            $"versions of {chain.Name}",
            servers.Where(static s => MinimumVersions.IsOutdated(s.Found)).Select(static s => $"{s.Name} ({s.Found!.Version})"),
            "These nodes or sources report a version below the minimum for the Lagoon hardfork",
            $"Use at least op-reth v{MinimumVersions.OpReth} and op-node v{MinimumVersions.OpNode}.");
    }

    private async Task<CheckResult?> CheckOutputMethodAsync(CancellationToken cancellationToken) => Notice(
        "methods of op-nodes",
        await FindWithoutAsync(
            "optimism_outputAtBlock", nodes.Where(static n => !n.Value.IsReadOnly).Select(n => (n.Key, ResultOf(n.Value))),
            cancellationToken),
        "OpSync cannot verify that the execution clients of these op-nodes have the reported head",
        "Allow optimism_outputAtBlock in the proxy in front of them.");

    private async Task<CheckResult?> CheckDependencySetAsync(ChainConfig chain, CancellationToken cancellationToken)
    {
        // A built-in network is known to have interop or not.
        if (!SetupAdvice.MayHaveInterop(chain.Spec) || Networks.InteropTime(chain.Spec) is not null) return null;
        var sources = chain.Gateway.Sources.Select(s => (s.Url.Authority, SetupAdvice.FindSource(s.Url, chain, prober.Results)));
        return Notice(
            $"interop of {chain.Name}", await FindWithoutAsync("optimism_dependencySet", sources, cancellationToken),
            "These sources do not report whether the chain has interop",
            "Allow optimism_dependencySet in the proxy in front of them, or upgrade them.");
    }

    /// <summary>Returns the names of the op-nodes that do not serve a method.</summary>
    private async Task<IEnumerable<string>> FindWithoutAsync(
        string method, IEnumerable<(string Name, ProbedNode? Found)> servers, CancellationToken cancellationToken)
    {
        string?[] names = await Task.WhenAll(servers.Where(static s => s.Found?.Kind == ProbedNodeKind.OpNode).Select(
            async s => await prober.LacksMethodAsync(s.Found!.Url, method, cancellationToken) ? s.Name : null));
        return names.OfType<string>();
    }

    private ProbedNode? ResultOf(NodeSetup node) => prober.Results.GetValueOrDefault(new Uri(node.Url));

    private static CheckResult? Notice(string about, IEnumerable<string> names, string text, string advice) =>
        Incidents.FormatNames(names) is { } list ? new CheckResult(about, Severity.Notice, $"{text}: {list}.", advice) : null;
}
