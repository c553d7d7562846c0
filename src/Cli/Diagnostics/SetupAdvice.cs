using OpSync.Codec.OpStack;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Diagnostics;

/// <summary>Notices that <c>init</c> and <c>doctor</c> share about settings whose absence causes a failure only later.</summary>
internal static class SetupAdvice
{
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
                + "that falls behind cannot catch up otherwise.");

    /// <summary>Returns a notice if a chain relies on its built-in signer address; otherwise null.</summary>
    public static CheckResult? FindMissingL1(string name, ulong chainId, bool hasL1) =>
        hasL1 || Networks.SignerOf(chainId) is null ? null : new CheckResult(
            $"signer of {name}", Severity.Notice, "No L1 endpoint is configured, so OpSync cannot follow a change of the signer.",
            "Set chains[].l1 (or run 'opsync init --l1 URL'). Otherwise gossip is rejected once the sequencer rotates its key.");

    /// <summary>
    /// Returns a notice for each source that can keep extending a dead branch, if the chain has no gossip to contradict it.
    /// </summary>
    public static IEnumerable<CheckResult> FindMissingGossip(
        ServiceConfig config, ChainConfig chain, IReadOnlyDictionary<Uri, ProbedNode> probed)
    {
        bool hasSigner = chain.Following is not { Signer: null, L1: null };
        bool hasPeers = config.Silo.Network.Networks.Count > 0 || chain.Peers.Any(static p => p.Address.StartsWith('/'));
        if (hasSigner && hasPeers) return [];
        return from source in chain.Gateway.Sources
               let software = probed.GetValueOrDefault(source.Url)?.Software.Split(' ')[0]
               where software is "kona-node" or "base-consensus"
               select new CheckResult(
                   $"gossip of {chain.Name}", Severity.Notice,
                   $"The source {source.Url.Authority} is {software}, some versions of which keep extending a dead branch. "
                       + "Without gossip, OpSync may finalize that branch.",
                   "Enable gossip: set chains[].signer or chains[].l1, and add a peer to chains[].peers.");
    }
}
