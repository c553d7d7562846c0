using System.Globalization;
using System.Net.Sockets;
using System.Text.Json;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Gateway.Rpc;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Modules.Fleet.Discovery;
using OpSync.Silo.Hosting;
using OpSync.Sync.Peers;

namespace OpSync.Cli.Diagnostics;

/// <summary>Checks everything that a configuration references, in the way the service would use it.</summary>
/// <param name="recheckDelay">Delay before a node with a stale head is probed again.</param>
/// <param name="sendsAlert">True to send a test notification to alert receivers.</param>
internal sealed class ConfigChecks(
    ServiceConfig config, NodeProber prober, TimeProvider time, TimeSpan recheckDelay, bool sendsAlert, CheckDeadline deadline)
{
    private const long FreeMin = 1_000_000_000;
    private const long FreeLow = 10_000_000_000;

    /// <summary>Number of blocks by which the two ports of one client may differ, for example behind a caching proxy.</summary>
    private const ulong RpcHeadTolerance = 5;

    /// <summary>
    /// True inside the running service, whose configuration must then list all nodes. Omits the checks whose result is in the
    /// status: the connections to nodes, ports, disks and gossip. Only the status accounts for maintenance.
    /// </summary>
    public bool IsInService { get; init; }

    /// <summary>True once the checks have found the configured service running on this machine.</summary>
    public bool IsServiceRunning { get; private set; }

    /// <summary>Runs the checks and returns their results in configuration order.</summary>
    public async Task<IReadOnlyList<CheckResult>> RunAsync(CancellationToken cancellationToken)
    {
        if (config.Role == Role.Gateway)
        {
            CheckResult skipped = CheckResult.Skipped("nodes and peers", "only silos connect to them. Run doctor on a silo.");
            return [await CheckPortsAsync(cancellationToken), skipped];
        }

        List<Task<CheckResult>> checks = [];
        List<KeyValuePair<string, NodeSetup>> nodes = [.. config.Nodes];
        foreach (NodeGroup group in IsInService ? [] : config.NodeGroups)
        {
            try
            {
                var found = await new NodeGroupResolver(group, DnsNodeDiscovery.ResolveAsync).ResolveAsync(cancellationToken);
                nodes.AddRange(found.Select(n => KeyValuePair.Create(n.Key, group.SetupAt(n.Key, n.Value))));
            }
            catch (Exception e) when (e is SocketException or ArgumentException)
            {
                checks.Add(Task.FromResult(new CheckResult(
                    $"nodes {group.Name}", Severity.Warning, $"Failed to resolve {group.Host}: {e.Message}.",
                    "Correct the DNS name, or start at least one of the nodes.")));
            }
        }

        checks.AddRange(
            from node in nodes
            select deadline.RunAsync($"settings of {node.Key}", () => CheckNodeAsync(node.Key, node.Value, cancellationToken)));
        checks.AddRange(
            from node in nodes
            where node.Value is { Rpc: not null, HasOnlyRpc: false }
            select deadline.RunAsync($"rpc of {node.Key}", () => CheckRpcAsync(node.Key, node.Value, cancellationToken)));
        foreach (ChainConfig chain in config.Chains) checks.AddRange(CheckChain(chain, cancellationToken));
        if (!IsInService) checks.AddRange(CheckMachine(cancellationToken));
        Task<IReadOnlyList<CheckResult>> alerts = sendsAlert
            ? AlertChecks.RunAsync(config.Silo, time, cancellationToken) : Task.FromResult<IReadOnlyList<CheckResult>>([]);
        if (!sendsAlert)
        {
            checks.AddRange(config.Silo.Webhooks.Urls.Select(
                u => CheckReceiverAsync("webhook", u, AlertChecks.Advice, cancellationToken)));
        }

        if (config.Silo.Webhooks.Heartbeat is { } heartbeat)
        {
            checks.Add(CheckReceiverAsync(
                "heartbeat", heartbeat,
                "Correct alerts.heartbeat, or the heartbeat service raises false alerts.", cancellationToken));
        }

        FleetAdvice fleet = new(config, nodes, prober);
        CheckResult[] results =
        [
            .. await Task.WhenAll(checks), .. await alerts,
            .. await deadline.RunManyAsync("clients of op-supernodes", () => FindSupernodesAsync(cancellationToken)),
            .. fleet.Evaluate(),
            .. await deadline.RunManyAsync("methods of op-nodes", () => fleet.CheckMethodsAsync(cancellationToken)),
        ];
        if (IsInService) return results;
        return
        [
            .. results, .. ListSkipped(), .. await FindDuplicatesAsync(cancellationToken),
            .. SetupAdvice.FindMissingEngines(
            [
                .. config.Nodes.Where(static n => n.Value.Driver != NodeSetup.Observe)
                    .Select(static n => ($"op-node {n.Key}", n.Value.ChainId, new Uri(n.Value.Url), n.Value.Kind)),
            ]),
        ];
    }

    private IEnumerable<Task<CheckResult>> CheckMachine(CancellationToken cancellationToken)
    {
        if (config.Gateway is not null) yield return CheckPortsAsync(cancellationToken);
        if (config.Postgres is not null) yield break;
        foreach (string directory in config.Paths.All) yield return Task.FromResult(CheckDisk(directory));
    }

    private IEnumerable<CheckResult> ListSkipped()
    {
        if (config.Silo.Network.Networks.Count > 0 && config.Silo.Listen is [{ TcpPort: var port }, ..])
        {
            int? other = config.Silo.Network.Networks.FirstOrDefault(static n => n.IsOfBase)?.PortBeside(port);
            string ofBase = other is null ? "" : $", and UDP port {other} for Base's execution clients";
            yield return CheckResult.Skipped(
                "firewall", $"peer discovery needs inbound access to TCP and UDP port {port}{ofBase}.");
        }

        if (IsServiceRunning) yield break;
        if (config.Silo.Pair is not null) yield return CheckResult.Skipped("HA pair", "only a running service connects to it.");
    }

    /// <summary>An unusable URL is only a notice, because OpSync drives the node without this URL.</summary>
    private async Task<CheckResult> CheckRpcAsync(string name, NodeSetup node, CancellationToken cancellationToken)
    {
        ProbedNode found = await prober.ProbeAsync(new Uri(node.Rpc!), [], cancellationToken);
        CheckResult check = NodeChecks.Evaluate(
            $"rpc of {name}", found with { Head = null }, later: null, node.ChainId, isDriven: false, time.GetUtcNow());
        if (check.NeedsAction) return check with { Level = Severity.Notice };

        // The Engine API is polled before and after, because a client that is catching up advances between the calls.
        ulong? before = await prober.ReadHeadAsync(new Uri(node.Url), SecretOf(node), cancellationToken);
        ulong? head = await prober.ReadHeadAsync(found.Url, null, cancellationToken);
        ulong? after = await prober.ReadHeadAsync(new Uri(node.Url), SecretOf(node), cancellationToken);
        bool contradicts = head + RpcHeadTolerance < before || head > after + RpcHeadTolerance;
        return !contradicts ? check : new CheckResult(
            check.About, Severity.Warning,
            $"{found.DisplayUrl} is at block {head}, but the node's Engine API is at block {after}. They are different clients.",
            "Set the node's rpc to its own JSON-RPC URL, or remove the setting.");
    }

    private static JwtSecret? SecretOf(NodeSetup node) => node.JwtSecret is { } bytes ? new JwtSecret(bytes) : null;

    /// <summary>
    /// Finds clients that an op-supernode on the same host may be driving. OpSync must not take over driving them.
    /// </summary>
    private async Task<IEnumerable<CheckResult>> FindSupernodesAsync(CancellationToken cancellationToken)
    {
        var pairs = from chain in config.Chains
                    from source in chain.Gateway.Sources
                    from node in config.Nodes
                    where node.Value is { Kind: NodeKind.Engine, IsReadOnly: false } && node.Value.ChainId == chain.Spec.ChainId
                        && new Uri(node.Value.Url).IdnHost == source.Url.IdnHost
                    select (Name: node.Key, source.Url);
        List<CheckResult> found = [];
        foreach ((string name, Uri url) in pairs)
        {
            if (!await prober.IsSupernodeAsync(url, cancellationToken)) continue;
            found.Add(new CheckResult(
                $"node {name}", Severity.Notice, $"The op-supernode {url.Authority} runs on the same host.",
                $"If it drives this node, it must be the only driver: add \"driver\": \"{NodeSetup.Supernode}\" to the node."));
        }

        return found;
    }

    /// <summary>
    /// Finds nodes that resolve to the same client, which would be driven twice while the intended one is not driven.
    /// </summary>
    private async Task<IEnumerable<CheckResult>> FindDuplicatesAsync(CancellationToken cancellationToken)
    {
        string[] names = [.. config.Nodes.Keys];
        string?[] originals = await DuplicateEndpoints.FindAsync(
            names, n => new Uri(config.Nodes[n].Url), n => config.Nodes[n].Kind, cancellationToken);
        return names.Zip(originals).Where(static n => n.Second is not null).Select(static n => new CheckResult(
            $"node {n.First}", Severity.Warning, $"This is the same node as '{n.Second}'.",
            "Correct the URL of one of them, or remove it."));
    }

    private async Task<CheckResult> CheckNodeAsync(string name, NodeSetup node, CancellationToken cancellationToken)
    {
        SecretFile[] secrets = SecretOf(node) is { } secret ? [new SecretFile("", secret)] : [];
        ProbedNode found = await prober.ProbeAsync(new Uri(node.Url), secrets, cancellationToken);
        if (!node.IsReadOnly && await prober.IsSequencingAsync(found, cancellationToken))
        {
            return new CheckResult(
                $"node {name}", Severity.Warning, "The op-node is an active sequencer, which OpSync must not drive.",
                $"Remove it and its execution client from nodes, or set their driver to \"{NodeSetup.Observe}\".")
            {
                IsProven = true,
            };
        }

        if (IsInService) return CheckResult.Skipped($"node {name}", "the status has the node's state.");
        if (node.Driver == NodeSetup.Observe)
            return await EvaluateAsync($"node {name}", found, secrets, node.ChainId, isDriven: false, cancellationToken);
        if (node.IsReadOnly) found = found with { AcceptsPayloads = true };   // only its op-supernode sends any
        bool isProxy = node is { Kind: NodeKind.Engine, IsReadOnly: false } && found.Kind == ProbedNodeKind.Execution
            && await prober.MayAcceptPayloadsAsync(found.Url, SecretOf(node), cancellationToken);
        if (isProxy) found = found with { AcceptsPayloads = true };
        CheckResult check = await EvaluateAsync($"node {name}", found, secrets, node.ChainId, isDriven: true, cancellationToken);
        return !isProxy ? check : check with
        {
            Level = check.Level ?? Severity.Notice,
            Text = $"{check.Text} The node does not serve engine_exchangeCapabilities, which OpSync does not need to drive it.",
        };
    }

    private IEnumerable<Task<CheckResult>> CheckChain(ChainConfig chain, CancellationToken cancellationToken)
    {
        ulong id = chain.Spec.ChainId;
        List<Task<CheckResult>> sources = [];
        foreach (TrustedSourceSettings source in chain.Gateway.Sources)
        {
            string about = chain.Gateway.Sources.Count == 1
                ? $"source of {chain.Name}" : $"source {source.Url.Authority} of {chain.Name}";
            sources.Add(
                deadline.RunAsync(about, () => CheckSourceAsync(about, source.Url, source.Kind, chain.Spec, cancellationToken)));
            yield return sources[^1];
        }

        // A running silo may have received its sources from a gateway.
        bool lacksSource = chain.Gateway.Sources.Count == 0 && !IsInService;
        if (lacksSource && chain.Following is { Signer: null, L1: null })
        {
            yield return Task.FromResult(new CheckResult(
                chain.Name, Severity.Warning, "The chain has no trusted source or signer, so new blocks cannot be verified.",
                "Set its source to a trusted op-node, or its signer to the address that signs its blocks."));
        }
        else if (lacksSource)
        {
            yield return Task.FromResult(SetupAdvice.MissingSource(chain.Name) with { IsConfigWarning = true });
        }

        if (SetupAdvice.FindMissingL1(chain.Name, id, chain.Following.L1 is not null) is { } notice)
            yield return Task.FromResult(notice);
        if (chain.Following.L1 is { } l1)
        {
            string about = $"L1 of {chain.Name}";
            yield return deadline.RunAsync(about, () => CheckL1Async(about, chain, l1, cancellationToken));
        }

        if (chain.Following.HistorySource is { } history)
        {
            string about = $"history source of {chain.Name}";
            yield return deadline.RunAsync(about, () => CheckHistorySourceAsync(about, history, chain.Spec, cancellationToken));
        }

        foreach (BlockEndpoint endpoint in chain.Endpoints)
        {
            string about = $"endpoint {endpoint.Address}";
            yield return deadline.RunAsync(
                about, () => CheckEndpointAsync(about, endpoint, id, Task.WhenAll(sources), cancellationToken));
        }

        foreach (NamedPeer peer in chain.Peers)
        {
            string about = $"peer {ShortId.Within([peer.Id])(peer.Id)}";
            yield return deadline.RunAsync(about, () => CheckPeerAsync(about, peer, cancellationToken));
        }
    }

    private static async Task<CheckResult> CheckPeerAsync(string about, NamedPeer peer, CancellationToken cancellationToken)
    {
        if (await PeerReachability.FindTargetAsync(peer.Address, cancellationToken) is not { } target)
            return CheckResult.Skipped(about, "only a running service dials public execution clients and /dnsaddr peers.");
        return await PeerReachability.ConnectAsync(target.Host, target.Port, cancellationToken) is { } problem
            ? new CheckResult(
                about, Severity.Warning, $"Peer is unreachable at {peer.Address}: {problem}.",
                "Start it, open its port, or remove it from the configuration.")
            : new CheckResult(about, null, "The peer accepts connections.");
    }

    private async Task<CheckResult> CheckSourceAsync(
        string about, Uri url, SourceKind? kind, ChainSpec spec, CancellationToken cancellationToken)
    {
        ulong chain = spec.ChainId;
        ProbedNode found = await prober.ProbeAsync(url, [], cancellationToken);
        bool isAny = kind is null or SourceKind.Supernode;
        if (found is { Kind: ProbedNodeKind.None, Fault: not null } && isAny)
        {
            // An op-supernode serves each chain under its own path.
            ProbedNode below = await prober.ProbeAsync(
                new Uri(url, chain.ToString(CultureInfo.InvariantCulture)), [], cancellationToken);
            if (below.Fault is null || below.HidesChain) found = below;
        }

        // The service does not query a trusted source's chain ID either.
        if (found.HidesChain) found = found with { Fault = null, ChainId = chain };
        ProbedNodeKind wanted = kind switch
        {
            SourceKind.OpNode => ProbedNodeKind.OpNode,
            SourceKind.Execution => ProbedNodeKind.Execution,
            _ => found.Kind,
        };
        if (found.Fault is null && (found.Kind != wanted || found.Kind == ProbedNodeKind.Engine))
        {
            return new CheckResult(
                about, Severity.Critical, $"Unexpected kind of node: {found.Software}.",
                found.Kind == ProbedNodeKind.Engine
                    ? "Use its JSON-RPC URL, not its Engine API." : "Remove sourceKind; it is detected automatically.");
        }

        CheckResult check = await EvaluateAsync(about, found, [], chain, isDriven: false, cancellationToken);
        check = check with { Subjects = [CheckResult.SourceSubject(chain, url.Authority)] };

        // With Alt-DA, a proof trails the source's finalized head, so it would end no wait.
        if (spec.AltDaWindow == 0 && await prober.LacksSafeHeadDatabaseAsync(found, cancellationToken))
            check = check.NoSafeHeadDatabase();
        bool mayMiss = kind != SourceKind.Supernode && found.Fault is null && found.ChainId == chain
            && SetupAdvice.MayHaveInterop(spec);
        return mayMiss && !await prober.IsSupernodeAsync(url, cancellationToken) ? check.NoSupernode(spec) : check;
    }

    /// <param name="sources">The checks of the trusted sources, whose heads can explain an old head of the endpoint.</param>
    private async Task<CheckResult> CheckEndpointAsync(
        string about, BlockEndpoint endpoint, ulong chain, Task sources, CancellationToken cancellationToken)
    {
        ProbedNode found = await prober.ProbeAsync(endpoint.Url, [], cancellationToken);

        // A provider also responds with 401 or 403. Only an Engine API reports that the token is missing.
        bool isEngine = found is { RequiresSecret: true, Error.Text: var text }
            && text.Contains("missing", StringComparison.OrdinalIgnoreCase);
        if (found.Error is { } error && !isEngine)
            return new CheckResult(about, Severity.Critical, $"All calls fail: {error.Text}.", error.Advice);
        await sources;
        found = found.CompareWithSources(prober.Results.Values);
        return await EvaluateAsync(about, found, [], chain, isDriven: false, cancellationToken);
    }

    /// <summary>The service calls it only for an old range, so no incident shows that it has failed.</summary>
    private async Task<CheckResult> CheckHistorySourceAsync(
        string about, Uri url, ChainSpec chain, CancellationToken cancellationToken)
    {
        ProbedNode found = await prober.ProbeAsync(url, [], cancellationToken);
        if (found.Kind is ProbedNodeKind.OpNode or ProbedNodeKind.Engine && found.Fault is null)
        {
            return new CheckResult(
                about, Severity.Critical, $"Unexpected kind of node: {found.Software}.",
                "Set chains[].historySource to an execution client's JSON-RPC URL, usually port 8545.")
            {
                IsProven = true,
            };
        }

        // An old head is harmless, because only finalized blocks are requested.
        CheckResult check =
            NodeChecks.Evaluate(about, found with { Head = null }, later: null, chain.ChainId, isDriven: false, time.GetUtcNow());
        if (check.NeedsAction || await prober.FindHistoryProblemAsync(url, chain.ChainId, cancellationToken) is not { } problem)
            return check;
        return new CheckResult(
            about, Severity.Notice, $"The client reports no safe or finalized block yet, so it supplies no hashes ({problem}).",
            "Use a client whose op-node derives from L1, and allow eth_getBlockByNumber with those tags in its proxy.");
    }

    private async Task<CheckResult> CheckL1Async(string about, ChainConfig chain, Uri url, CancellationToken cancellationToken)
    {
        ProbedNode found = await prober.ProbeAsync(url, [], cancellationToken);
        if (found.ChainId != chain.Spec.ChainId)
            return await EvaluateAsync(about, found, [], FindL1ChainId(chain), isDriven: false, cancellationToken);
        return new CheckResult(
            about, Severity.Critical, $"Wrong chain ID {found.ChainId}: this is a node of the L2 chain itself.",
            "Set chains[].l1 to an execution client of the chain's L1.")
        {
            IsProven = true,
        };
    }

    private static ulong? FindL1ChainId(ChainConfig chain)
    {
        ReadOnlyMemory<byte> rollup = chain.Rollup.GetValueOrDefault();
        if (rollup.IsEmpty && !SuperchainRegistry.TryGet(ValueParser.NetworkOf(chain.Spec.ChainId) ?? "", out _, out rollup))
            return null;
        using JsonDocument json = JsonDocument.Parse(rollup);
        return json.RootElement.Member("l1_chain_id").Number();
    }

    private async Task<CheckResult> EvaluateAsync(
        string about, ProbedNode found, IReadOnlyList<SecretFile> secrets, ulong? chain, bool isDriven,
        CancellationToken cancellationToken)
    {
        ProbedNode? later = null;
        if (found is { Fault: null, HasOnlyBatchedBlocks: false, Head: { } head }
            && time.GetUtcNow() - head.Time > NodeChecks.AgeMax)
        {
            await Task.Delay(recheckDelay, time, cancellationToken);
            later = await prober.ProbeAsync(found.Url, secrets, cancellationToken);
        }

        return NodeChecks.Evaluate(about, found, later, chain, isDriven, time.GetUtcNow());
    }

    /// <summary>Checks that the ports are free or already used by the running service.</summary>
    private async Task<CheckResult> CheckPortsAsync(CancellationToken cancellationToken)
    {
        const string about = "ports";
        try
        {
            PortCheck.Check(config);
            if (config.Silo is { Network.Networks.Count: > 0, Listen: [{ IpAddress: { } address, TcpPort: { } port }, ..] }
                && !LocalPorts.IsFree(address, port, SocketType.Dgram))
            {
                return new CheckResult(
                    about, Severity.Critical, $"Discovery cannot listen on UDP port {port}: another program is using it.",
                    "Set p2p.listen to another port.");
            }

            return new CheckResult(about, null, "The service's ports are available; it is not running on this machine.");
        }
        catch (IOException e)
        {
            Uri url = new($"http://{LocalService.Reachable(config.Gateway!.Listen[0])}");
            IsServiceRunning = await IsOpSyncAsync(url, cancellationToken);
            return IsServiceRunning
                ? new CheckResult(about, null, $"OpSync is running at {url.Authority}.")
                : new CheckResult(about, Severity.Critical, e.Message);
        }
    }

    private static async Task<bool> IsOpSyncAsync(Uri url, CancellationToken cancellationToken)
    {
        using GatewayClient client = new(url, token: null, seconds: 1);
        try
        {
            await client.GetAsync<StatusJson>("/v1/status", cancellationToken);
            return true;
        }
        catch (Exception e) when (e is HttpRequestException or TimeoutException or DeadlineException or RemoteException)
        {
            return e is RemoteException { NeedsToken: true };
        }
    }

    /// <summary>
    /// Checks that a receiver accepts connections. Sends nothing, because a request would be taken as an incident or a heartbeat.
    /// </summary>
    private Task<CheckResult> CheckReceiverAsync(string what, Uri url, string advice, CancellationToken cancellationToken)
    {
        string about = $"{what} {url.Host}";   // the rest of the URL may be secret
        return deadline.RunAsync(about, async () =>
        {
            if (await PeerReachability.ConnectAsync(url.IdnHost, url.Port, cancellationToken) is { } problem)
                return new CheckResult(about, Severity.Warning, $"Failed to connect to port {url.Port}: {problem}.", advice);
            return new CheckResult(
                about, null, what == "webhook" ? "Reachable. Use --send-alert to send a test notification." : "Reachable.");
        });
    }

    /// <summary>Checks a directory's free space and whether the current user can write to it.</summary>
    private static CheckResult CheckDisk(string directory)
    {
        string existingDirectory = Path.GetFullPath(directory);
        while (!Directory.Exists(existingDirectory)) existingDirectory = Path.GetDirectoryName(existingDirectory)!;
        if (WhyNotWritable(existingDirectory) is { } problem)
        {
            return new CheckResult(
                "disk", Severity.Critical, $"User {Environment.UserName} cannot write to {existingDirectory}: {problem}",
                "Give the service's user write access, or run this check as that user: sudo -u opsync opsync doctor ...");
        }

        long free = new DriveInfo(existingDirectory).AvailableFreeSpace;
        string text = $"{DisplayFormat.Bytes(free)} free in {directory}, writable by user {Environment.UserName}.";
        if (free >= FreeLow) return new CheckResult("disk", null, text);
        return new CheckResult(
            "disk", free < FreeMin ? Severity.Critical : Severity.Warning, text,
            "Set 'dataDir' to a larger disk, or reduce retention with 'keep', for example \"30d\".");
    }

    private static string? WhyNotWritable(string directory)
    {
        string file = Path.Combine(directory, $".opsync-doctor-{Environment.ProcessId}");
        try
        {
            File.Create(file, 1, FileOptions.DeleteOnClose).Dispose();
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e.Message;
        }
    }
}
