using OpSync.Cli.Output;
using OpSync.Codec.Json;
using OpSync.Contracts.Nodes;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Sync.Peers;

namespace OpSync.Cli.Diagnostics;

/// <summary>
/// Checks that a chain's gaps can be backfilled, by fetching an old block. A reachable peer does not prove that, because
/// current op-nodes only gossip.
/// </summary>
/// <param name="probed">The probe results of the nodes, trusted sources and endpoints, which supply their heads.</param>
internal sealed class BlockSourceChecks(
    ServiceConfig config, ChainConfig chain, BlockProbe probe, IReadOnlyDictionary<Uri, ProbedNode> probed, TimeProvider time)
{
    /// <summary>Distance of the requested block below the head: too old for gossip, but kept by every pruned client.</summary>
    private const ulong Depth = 100;

    /// <summary>Maximum number of fleet clients to query. They serve production traffic.</summary>
    private const int ClientsMax = 3;

    /// <summary>The probes are not simultaneous, so heads whose timestamps differ by less than this count as equal.</summary>
    private static readonly TimeSpan HeadTolerance = TimeSpan.FromSeconds(20);

    private readonly (string Name, NodeSetup Setup)[] _clients =
    [
        .. config.Nodes.Select(static n => (Name: n.Key, Setup: n.Value))
            .Concat(config.NodeGroups.Select(static g => (g.Name, g.Setup)))
            .Where(n => n.Setup.ChainId == chain.Spec.ChainId && n.Setup.Kind == NodeKind.Engine),
    ];

    private string About => BackfillRule.AboutOf(chain.Name);

    /// <summary>True if the service may have stored blocks, or peers and nodes that were added by command.</summary>
    private bool MayHaveData => config.Postgres is not null || Directory.Exists(chain.DataDir);

    /// <summary>True if the service also fetches from discovered or devp2p peers, which this check cannot query.</summary>
    private bool HasUncheckedPeers =>
        config.Silo.Network.Networks.Count > 0 || chain.Peers.Any(static p => !Multiaddr.TryParse(p.Address, out _));

    public async Task<IReadOnlyList<CheckResult>> RunAsync(CancellationToken cancellationToken)
    {
        ulong genesis = chain.Spec.Genesis.Number;
        ulong? highest = probed.Values.Where(n => n.ChainId == chain.Spec.ChainId).Max(static n => n.Head?.Number);
        if (highest is not { } tip || tip <= genesis) return [CheckResult.Skipped(About, "no node reports a block to request.")];

        BlockSource[] sources = [.. ListSources(cancellationToken)];
        Attempt[] attempts = await Task.WhenAll(sources.Select(s => s.TryAsync(OldHeight(s.Head ?? tip))));
        CheckResult result = await CheckUnbatchedBlockAsync(sources) ?? Evaluate(attempts);
        return await CheckLowestClientAsync(sources, tip) is { } lagging ? [result, lagging] : [result];

        ulong OldHeight(ulong head) => head > genesis + Depth ? head - Depth : genesis + 1;
    }

    /// <summary>
    /// Returns a result if a trusted source has only batched blocks, and no independent data source has a newer one. The blocks
    /// that OpSync misses during a restart are not batched yet.
    /// </summary>
    private async Task<CheckResult?> CheckUnbatchedBlockAsync(BlockSource[] sources)
    {
        ulong? batched = chain.Gateway.Sources.Select(s => SetupAdvice.FindSource(s.Url, chain, probed))
            .Max(static n => n is { HasOnlyBatchedBlocks: true } ? n.Head?.Number : null);
        if (batched is null) return null;

        // Another batch may have arrived since the source was probed.
        ulong recent = chain.Spec.ExpectedNumberAt((ulong)(time.GetUtcNow() - HeadTolerance).ToUnixTimeSeconds()) ?? 0;
        ulong number = Math.Max(batched.Value + 1, recent);
        Attempt[] attempts = await Task.WhenAll(sources.Select(s => s.TryAsync(number)));
        if (attempts.Any(static a => a is { Failure: null, Source.IsDriven: false })) return null;

        // A client with its own op-node continues while OpSync is down, and then serves the missed blocks.
        bool mayHaveOpNode = _clients.Any(static c => c.Setup.Driver is null);
        bool mayRecover = mayHaveOpNode && attempts.Any(static a => a.Failure is null);
        return new CheckResult(
            About, mayRecover ? Severity.Notice : Severity.Warning,
            "No data source outside the fleet served a block that is not batched yet. If OpSync misses one while it drives every "
                + $"client, for example during a restart, they stall until the next batch.{Describe(attempts)}",
            "Add an RPC provider, or another execution client that follows the tip without OpSync, to chains[].endpoints.");
    }

    private CheckResult Evaluate(Attempt[] attempts)
    {
        if (Array.Find(attempts, static a => a is { Failure: null, Source.IsDriven: false }) is { } independent)
        {
            return BackfillRule.Supplied(chain.Name, independent.Text);
        }

        string details = Describe(attempts.Where(static a => a.Failure is not null));
        string text = Array.Find(attempts, static a => a.Failure is null) is { } fleet
            ? $"{fleet.Text} But while OpSync drives every client, none of them has a block that OpSync missed, for example "
                + "during a restart."
            : "No data source served an old block, so nodes can stall at the first block that OpSync misses.";
        string[] dependents =
        [
            .. from client in _clients
               where BackfillRule.DependsOnOpSync(client.Setup.Driver, client.Setup.SyncMode)
               select client.Name,
        ];
        bool hasOtherClients = dependents.Length < _clients.Length
            || config.NodeGroups.Any(g => g.Setup.ChainId == chain.Spec.ChainId && g.Canary is not null);

        // A data source that lacks the old block may still serve a recent one.
        bool mayBeSupplied = HasUncheckedPeers || MayHaveData || (config.Silo.NodeSources.IsOn && hasOtherClients)
            || attempts.Any(static a => a is { Source.IsDriven: false, Failure: not BlockProbe.OnlyGossips });
        return BackfillRule.Unsupplied(chain.Name, text + details, dependents, mayBeSupplied);
    }

    /// <summary>Returns a result if no data source has the next block of the client that is furthest behind.</summary>
    private async Task<CheckResult?> CheckLowestClientAsync(BlockSource[] sources, ulong tip)
    {
        var lagging =
            from client in _clients
            where client.Setup is { IsReadOnly: false, SyncMode: NodeSyncMode.ConsensusLayer }
            let head = HeadOf(client.Setup)
            where head is not null && !IsSameHead(head, tip)
            orderby head
            select new { client.Name, client.Setup.IsSoleDriver, Next = head.GetValueOrDefault() + 1 };
        if (lagging.FirstOrDefault() is not { } lowest) return null;
        Attempt[] attempts = await Task.WhenAll(sources.Select(s => s.TryAsync(lowest.Next)));
        if (attempts.Any(static a => a.Failure is null)) return null;

        // Its own op-node, a peer that was not checked, or OpSync's store may still supply the block.
        bool isStuck = lowest.IsSoleDriver && !HasUncheckedPeers && !MayHaveData;
        return new CheckResult(
            $"catch-up of {lowest.Name}", isStuck ? Severity.Warning : Severity.Notice,
            $"The node needs block {lowest.Next}, and no data source served it.{Describe(attempts)}",
            "Add an RPC endpoint that has this block to chains[].endpoints, or restore a newer snapshot on the node.");
    }

    private string Describe(IEnumerable<Attempt> failures) => string.Concat(failures.Select(static a => $" {a.Text}"))
        + (HasUncheckedPeers ? " Discovered and devp2p peers were not checked." : "");

    private IEnumerable<BlockSource> ListSources(CancellationToken cancellationToken)
    {
        foreach (BlockEndpoint endpoint in chain.Endpoints)
        {
            ulong? head = probed.GetValueOrDefault(endpoint.Url)?.Head?.Number;
            bool isDriven = _clients.Any(c => c.Setup is { IsReadOnly: false, Rpc: { } rpc }
                && new Uri(rpc) == endpoint.Url && IsSameHead(HeadOf(c.Setup), head));
            yield return new BlockSource(
                $"endpoint {endpoint.Address}", isDriven, head, n => probe.FetchAsync(endpoint.Url, null, n, cancellationToken));
        }

        foreach (NamedPeer peer in chain.Peers)
        {
            if (!Multiaddr.TryParse(peer.Address, out Multiaddr? address)) continue;
            yield return new BlockSource(
                $"peer {ShortId.Within([peer.Id])(peer.Id)}", IsDriven: false, Head: null,
                n => probe.FetchAsync(address, n, cancellationToken));
        }

        if (!config.Silo.NodeSources.IsOn) yield break;
        var preferred = _clients.OrderByDescending(static c => c.Setup.IsReadOnly).ThenByDescending(c => HeadOf(c.Setup));
        foreach ((string name, NodeSetup node) in preferred.Take(ClientsMax))
        {
            JwtSecret? secret = node.JwtSecret is { } bytes ? new JwtSecret(bytes) : null;
            yield return new BlockSource(
                $"node {name}", IsDriven: !node.IsReadOnly, HeadOf(node),
                n => probe.FetchAsync(new Uri(node.Url), secret, n, cancellationToken));
        }
    }

    private ulong? HeadOf(NodeSetup node) =>
        probed.TryGetValue(new Uri(node.Url), out ProbedNode? found) && found.ChainId == node.ChainId ? found.Head?.Number : null;

    /// <summary>False only if both heads are known and clearly differ.</summary>
    private bool IsSameHead(ulong? one, ulong? other) => one is null || other is null
        || (chain.Spec.TimeOf(one.Value) - chain.Spec.TimeOf(other.Value)).Duration() <= HeadTolerance;

    /// <param name="IsDriven">True for a client that may receive its blocks only from OpSync.</param>
    /// <param name="Fetch">Fetches a block by number. Returns the reason for a failure, or null.</param>
    private sealed record BlockSource(string Name, bool IsDriven, ulong? Head, Func<ulong, Task<string?>> Fetch)
    {
        public async Task<Attempt> TryAsync(ulong number) => new(this, number, await Fetch(number));
    }

    private sealed record Attempt(BlockSource Source, ulong Number, string? Failure)
    {
        public string Text => Failure is null
            ? $"Fetched block {Number} from {Source.Name} and verified its hash."
            : $"The {Source.Name} {Failure}.";
    }
}
