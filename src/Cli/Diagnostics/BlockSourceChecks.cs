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

    private const string UncheckedPeersText = "Discovered and devp2p peers were not checked.";

    /// <summary>The probes are not simultaneous, so heads whose timestamps differ by less than this count as equal.</summary>
    private static readonly TimeSpan HeadTolerance = TimeSpan.FromSeconds(20);

    private readonly (string Name, NodeSetup Setup)[] _clients =
    [
        .. config.Nodes.Select(static n => (Name: n.Key, Setup: n.Value))
            .Concat(config.NodeGroups.Select(static g => (g.Name, g.Setup)))
            .Where(n => n.Setup.ChainId == chain.Spec.ChainId && n.Setup.Kind == NodeKind.Engine),
    ];

    /// <summary>True to omit <see cref="BackfillCheck"/>, for which a running service's status has the data.</summary>
    public bool IsInService { get; init; }

    private string About => BackfillCheck.AboutOf(chain.Name);

    /// <summary>True if the service may have stored blocks, or peers and nodes that were added by command.</summary>
    private bool MayHaveData => config.Postgres is not null || Directory.Exists(chain.DataDir);

    /// <summary>True if the service also fetches from discovered or devp2p peers, which this check cannot query.</summary>
    private bool HasUncheckedPeers =>
        config.Silo.Network.Networks.Count > 0 || chain.Peers.Any(static p => !Multiaddr.TryParse(p.Address, out _));

    public async Task<IReadOnlyList<CheckResult>> RunAsync(CancellationToken cancellationToken)
    {
        ulong genesis = chain.Spec.Genesis.Number;
        ulong? highest = probed.Values.Where(n => n.ChainId == chain.Spec.ChainId).Max(static n => n.Head?.Number);
        BlockSource[] sources = [.. ListSources(cancellationToken)];
        if (highest is not { } tip || tip <= genesis) return [await CheckWithoutTipAsync(sources)];

        CheckResult? result = await CheckUnbatchedBlockAsync(sources);

        // The status shows that an endpoint responds, but not that it has old blocks. The list begins with the endpoints.
        Attempt[] attempts = await TryOldBlockAsync(IsInService ? sources.Take(chain.Endpoints.Count) : sources);
        if (!IsInService) result ??= Evaluate(attempts);
        CheckResult? endpoints = FindFailures([.. attempts.Take(chain.Endpoints.Count).Where(IsUnreported)]);
        return [.. new[] { result, endpoints, await CheckLowestClientAsync(sources, tip) }.OfType<CheckResult>()];

        // Without a service, lacking a block matters only if no data source has it. An endpoint's own check reports its outage.
        bool IsUnreported(Attempt attempt) => IsInService
            || (attempt is { Failure.Advice: not null, Source.IsResponding: true }
                && result?.Text.Contains(attempt.Text, StringComparison.Ordinal) != true);

        Task<Attempt[]> TryOldBlockAsync(IEnumerable<BlockSource> some) =>
            Task.WhenAll(some.Select(s => s.TryAsync(OldHeight(s.Head ?? tip))));

        ulong OldHeight(ulong head) => head > genesis + Depth ? head - Depth : genesis + 1;
    }

    /// <summary>No tip may be known because an endpoint fails every request for a block, also for its latest one.</summary>
    private async Task<CheckResult> CheckWithoutTipAsync(BlockSource[] sources)
    {
        Attempt[] attempts = await Task.WhenAll(
            sources.Where(static s => s is { IsResponding: true, Head: null })
                .Select(s => s.TryAsync(chain.Spec.Genesis.Number + 1)));
        return FindFailures(Array.FindAll(attempts, static a => a.FailsEveryBlock))
            ?? CheckResult.Skipped(About, "no node reports a block to request.");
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
            FindAdvice(attempts) ?? "Add an RPC provider, or another execution client that follows the tip without OpSync, "
                + "to chains[].endpoints.");
    }

    private CheckResult Evaluate(Attempt[] attempts)
    {
        FleetClient[] clients = [.. _clients.Select(ToClient)];
        List<DataSource> sources = [.. attempts.Select(static a => a.ToDataSource())];
        if (HasUncheckedPeers) sources.Add(new DataSource(Serves: null, UncheckedPeersText));

        // Only some clients were queried, and a group's canary has another driver than the group.
        bool hasCanary = config.NodeGroups.Any(g => g.Setup.ChainId == chain.Spec.ChainId && g.Canary is not null);
        if (config.Silo.NodeSources.IsOn) sources.AddRange(clients.Select(static c => new DataSource(Serves: null, "", c)));
        if (MayHaveData || (config.Silo.NodeSources.IsOn && hasCanary)) sources.Add(new DataSource(Serves: null, ""));
        return BackfillCheck.Evaluate(chain.Name, sources, clients);
    }

    private CheckResult? FindFailures(Attempt[] attempts)
    {
        string[] failures = [.. attempts.Where(static a => a.Failure is not null).Select(static a => a.Text)];
        Severity level = attempts.Any(static a => a.FailsEveryBlock) ? Severity.Warning : Severity.Notice;
        return failures is [] ? null : new CheckResult(
            $"endpoints of {chain.Name}", level, string.Join(' ', failures),
            FindAdvice(attempts)
                ?? "Use an endpoint that keeps old blocks, or restored replicas and old ranges depend on other data sources.");
    }

    /// <summary>Returns the advice for the first RPC endpoint whose call failed, or null.</summary>
    private static string? FindAdvice(Attempt[] attempts) =>
        attempts.Select(static a => a.Advice).FirstOrDefault(static a => a is not null);

    private static FleetClient ToClient((string Name, NodeSetup Setup) node) =>
        new(node.Name, node.Setup.Driver, node.Setup.SyncMode, node.Setup.Rpc is null ? new Uri(node.Setup.Url).IdnHost : null);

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
            FindAdvice(attempts)
                ?? "Add an RPC endpoint that has this block to chains[].endpoints, or restore a newer snapshot on the node.");
    }

    private string Describe(IEnumerable<Attempt> failures) => string.Concat(failures.Select(static a => $" {a.Text}"))
        + (HasUncheckedPeers ? $" {UncheckedPeersText}" : "");

    private IEnumerable<BlockSource> ListSources(CancellationToken cancellationToken)
    {
        foreach (BlockEndpoint endpoint in chain.Endpoints)
        {
            ProbedNode? found = probed.GetValueOrDefault(endpoint.Url);
            ulong? head = found?.Head?.Number;
            FleetClient? client = _clients
                .Where(c => c.Setup.Rpc is { } rpc && new Uri(rpc) == endpoint.Url && IsSameHead(HeadOf(c.Setup), head))
                .Select(ToClient).FirstOrDefault();
            yield return new BlockSource(
                $"endpoint {endpoint.Address}", client, head, n => probe.FetchAsync(endpoint.Url, null, n, cancellationToken))
            {
                Host = endpoint.Url.IdnHost,
                IsResponding = found?.ChainId == chain.Spec.ChainId,
            };
        }

        foreach (NamedPeer peer in chain.Peers)
        {
            if (!Multiaddr.TryParse(peer.Address, out Multiaddr? address)) continue;
            yield return new BlockSource(
                $"peer {ShortId.Within([peer.Id])(peer.Id)}", Client: null, Head: null,
                n => probe.FetchAsync(address, n, cancellationToken));
        }

        if (!config.Silo.NodeSources.IsOn) yield break;
        var preferred = _clients.OrderByDescending(static c => c.Setup.IsReadOnly).ThenByDescending(c => HeadOf(c.Setup));
        foreach ((string name, NodeSetup node) in preferred.Take(ClientsMax))
        {
            JwtSecret? secret = node.JwtSecret is { } bytes ? new JwtSecret(bytes) : null;
            yield return new BlockSource(
                $"node {name}", ToClient((name, node)), HeadOf(node),
                n => probe.FetchAsync(new Uri(node.Url), secret, n, cancellationToken));
        }
    }

    private ulong? HeadOf(NodeSetup node) =>
        probed.TryGetValue(new Uri(node.Url), out ProbedNode? found) && found.ChainId == node.ChainId ? found.Head?.Number : null;

    /// <summary>False only if both heads are known and clearly differ.</summary>
    private bool IsSameHead(ulong? one, ulong? other) => one is null || other is null
        || (chain.Spec.TimeOf(one.Value) - chain.Spec.TimeOf(other.Value)).Duration() <= HeadTolerance;

    /// <param name="Client">The fleet's client that responds at its address, or null.</param>
    /// <param name="Fetch">Fetches a block by number. Returns the reason for a failure, or null.</param>
    private sealed record BlockSource(string Name, FleetClient? Client, ulong? Head, Func<ulong, Task<ProbeFailure?>> Fetch)
    {
        /// <inheritdoc cref="DataSource.Host"/>
        public string? Host { get; init; }

        /// <summary>True for an RPC endpoint that has reported this chain's ID.</summary>
        public bool IsResponding { get; init; }

        public bool IsDriven => Client is { IsDriven: true };

        public async Task<Attempt> TryAsync(ulong number) => new(this, number, await Fetch(number));
    }

    private sealed record Attempt(BlockSource Source, ulong Number, ProbeFailure? Failure)
    {
        /// <summary>A data source that lacks the old block may still serve a recent one.</summary>
        public bool? Serves => Failure switch
        {
            null => true,
            { Text: BlockProbe.OnlyGossips } => false,
            _ => null,
        };

        public string Text => Failure is null
            ? $"Fetched block {Number} from {Source.Name} and verified its hash."
            : $"The {Source.Name} {Failure.Text}.";

        /// <summary>The suggested action for an RPC endpoint whose call failed. A node has its own check.</summary>
        public string? Advice => Source.Host is null ? null : Failure?.Advice;

        /// <summary>True if an RPC endpoint responds, but its calls fail for this block and for its latest one.</summary>
        public bool FailsEveryBlock => Source is { IsResponding: true, Head: null } && Advice is not null;

        public DataSource ToDataSource() => new(Serves, Text, Source.Client) { Host = Source.Host, Advice = Advice };
    }
}
