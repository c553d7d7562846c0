using System.Globalization;
using System.Net;
using System.Net.Sockets;
using OpSync.Cli.Configuration;
using OpSync.Cli.Local;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Gateway.Rpc;
using OpSync.Silo.Nodes;
using OpSync.Sync.Peers;

namespace OpSync.Cli.Trials;

/// <summary>Tries everything that a configuration names, as the service would meet it.</summary>
/// <param name="secondLook">Time until a node with an old head is looked at again.</param>
/// <param name="sendsAlert">True if receivers of incidents get a trial message.</param>
internal sealed class PlanTrials(UpPlan plan, NodeScout scout, TimeProvider time, TimeSpan secondLook, bool sendsAlert)
{
    private const long FreeMin = 1_000_000_000, FreeLow = 10_000_000_000;

    /// <summary>The trials, in the order of the configuration.</summary>
    public async Task<IReadOnlyList<Trial>> RunAsync(CancellationToken cancellationToken)
    {
        List<Task<Trial>> trials = [];
        foreach ((string name, NodeSetup node) in plan.Nodes) trials.Add(LookAsync(name, node, cancellationToken));
        foreach (NodeGroup group in plan.NodeGroups)
        {
            try
            {
                string[] names = [.. (await NodeFinder.ResolveAsync(group.Host, cancellationToken)).Select(group.NameOf)];
                trials.AddRange(names.Select(n => LookAsync(n, group.SetupOf(n), cancellationToken)));
            }
            catch (Exception e) when (e is SocketException or ArgumentException)
            {
                trials.Add(Task.FromResult(new Trial(
                    $"nodes {group.Name}", TroubleLevel.Warning, $"{group.Host} has no address: {e.Message}.",
                    "Correct the name, or start the first of them.")));
            }
        }

        foreach (ChainPlan chain in plan.Chains) trials.AddRange(Try(chain, cancellationToken));
        if (plan.Gateway is not null) trials.Add(TryPortsAsync(cancellationToken));
        if (plan.Postgres is null) trials.AddRange(plan.Places.All.Select(static d => Task.FromResult(TryDisk(d))));
        Task<IReadOnlyList<Trial>> alerts = sendsAlert
            ? AlertTrials.RunAsync(plan.Silo, time, cancellationToken) : Task.FromResult<IReadOnlyList<Trial>>([]);
        if (!sendsAlert)
        {
            trials.AddRange(plan.Silo.Webhooks.Urls.Select(
                u => TryReceiverAsync("webhook", u, AlertTrials.Advice, cancellationToken)));
        }

        if (plan.Silo.Webhooks.Heartbeat is { } heartbeat)
            trials.Add(TryReceiverAsync(
                "heartbeat", heartbeat, "Correct alerts.heartbeat, or its service alarms for nothing.", cancellationToken));
        if (plan.Silo.Network.Networks.Count > 0 && plan.Silo.Listen.Count > 0)
        {
            int? port = plan.Silo.Listen[0].TcpPort;
            int? other = plan.Silo.Network.Networks.FirstOrDefault(static n => n.IsOfBase)?.PortBeside(port);
            string ofBase = other is null ? "" : $", and for Base's execution clients UDP port {other}";
            trials.Add(Task.FromResult(new Trial(
                "firewall", TroubleLevel.Notice, string.Create(
                    CultureInfo.InvariantCulture,
                    $"Peers find this service if TCP and UDP port {port} are open from outside{ofBase}. ")
                    + "That cannot be seen from here.")));
        }

        return
        [
            .. await Task.WhenAll(trials), .. await alerts, .. await FindTwinsAsync(cancellationToken),
            .. await FindSupernodesAsync(cancellationToken),
        ];
    }

    /// <summary>Clients that an op-supernode on their machine may drive: OpSync must not step in there.</summary>
    private async Task<IEnumerable<Trial>> FindSupernodesAsync(CancellationToken cancellationToken)
    {
        var pairs = from chain in plan.Chains
                    from source in chain.Gateway.Sources
                    from node in plan.Nodes
                    where node.Value is { Kind: NodeKind.Engine, HasSupernode: false } && node.Value.ChainId == chain.Spec.ChainId
                        && new Uri(node.Value.Url).IdnHost == source.Url.IdnHost
                    select (Name: node.Key, source.Url);
        List<Trial> found = [];
        foreach ((string name, Uri url) in pairs)
        {
            if (!await scout.IsSupernodeAsync(url, cancellationToken)) continue;
            found.Add(new Trial(
                $"node {name}", TroubleLevel.Notice, $"The op-supernode {url.Authority} runs on its machine.",
                $"If that drives it, nobody else may: add \"driver\": \"{NodeSetup.Supernode}\" to the node."));
        }

        return found;
    }

    /// <summary>Nodes that are one client: it would be driven twice, and the one that was meant not at all.</summary>
    private async Task<IEnumerable<Trial>> FindTwinsAsync(CancellationToken cancellationToken)
    {
        string[] names = [.. plan.Nodes.Keys];
        string?[] firsts = await DuplicateEndpoints.FindAsync(
            names, n => new Uri(plan.Nodes[n].Url), n => plan.Nodes[n].Kind, cancellationToken);
        return names.Zip(firsts).Where(static n => n.Second is not null).Select(static n => new Trial(
            $"node {n.First}", TroubleLevel.Warning, $"It is the same node as '{n.Second}'.",
            "Correct the URL of one of them, or take it out."));
    }

    private Task<Trial> LookAsync(string name, NodeSetup node, CancellationToken cancellationToken) => LookAsync(
        $"node {name}", new Uri(node.Url), node.JwtSecret is { } secret ? [new SecretFile("", new JwtSecret(secret))] : [],
        node.ChainId, isFed: true, cancellationToken);

    private IEnumerable<Task<Trial>> Try(ChainPlan chain, CancellationToken cancellationToken)
    {
        ulong id = chain.Spec.ChainId;
        foreach (TrustedSourceSettings source in chain.Gateway.Sources)
        {
            string about = chain.Gateway.Sources.Count == 1
                ? $"source of {chain.Name}" : $"source {source.Url.Authority} of {chain.Name}";
            yield return LookAtSourceAsync(about, source.Url, source.Kind, id, cancellationToken);
        }

        if (chain is { Gateway.Sources: [], Following: { Signer: null, L1: null } })
        {
            yield return Task.FromResult(new Trial(
                chain.Name, TroubleLevel.Warning, "Nobody vouches for its newest blocks.",
                "Name a trusted op-node as its source, or the address that signs its blocks."));
        }

        if (chain.Following.L1 is { } l1)
            yield return LookAsync($"L1 of {chain.Name}", l1, [], null, isFed: false, cancellationToken);
        foreach (BlockEndpoint endpoint in chain.Endpoints)
            yield return LookAsync($"endpoint {endpoint.Address}", endpoint.Url, [], id, isFed: false, cancellationToken);
        foreach (NamedPeer peer in chain.Peers) yield return ReachAsync(peer, cancellationToken);
    }

    private static async Task<Trial> ReachAsync(NamedPeer peer, CancellationToken cancellationToken)
    {
        string about = $"peer {ShortId.Within([peer.Id])(peer.Id)}";
        return await Reach.TryAsync(peer.Address, cancellationToken) is { } problem
            ? new Trial(
                about, TroubleLevel.Warning, $"Nobody can be reached at {peer.Address}: {problem}.",
                "Start it, open its port, or take it out of the configuration.")
            : new Trial(about, null, "No fault was found.");
    }

    private async Task<Trial> LookAtSourceAsync(
        string about, Uri url, SourceKind? kind, ulong chain, CancellationToken cancellationToken)
    {
        FoundNode found = await scout.LookAsync(url, [], cancellationToken);
        bool isAny = kind is null or SourceKind.Supernode;
        if (found is { Kind: FoundKind.Nobody, Fault: not null } && isAny)
        {
            // An op-supernode answers for each chain below a path of its own.
            FoundNode below = await scout.LookAsync(
                new Uri(url, chain.ToString(CultureInfo.InvariantCulture)), [], cancellationToken);
            if (below.Fault is null || below.HidesChain) found = below;
        }

        // The service does not ask a source for its chain either.
        if (found.HidesChain) found = found with { Fault = null, ChainId = chain };
        FoundKind wanted = kind == SourceKind.OpNode ? FoundKind.OpNode : isAny ? found.Kind : FoundKind.Execution;
        if (found.Fault is null && (found.Kind != wanted || found.Kind == FoundKind.Engine))
        {
            return new Trial(
                about, TroubleLevel.Critical, $"{found.Program} answers, which is another kind of node.",
                found.Kind == FoundKind.Engine
                    ? "Name its JSON-RPC, not its Engine API." : "Leave sourceKind out: it is found out.");
        }

        Trial trial = await JudgeAsync(about, found, [], chain, isFed: false, cancellationToken);
        bool mayMiss = kind != SourceKind.Supernode && found.Fault is null && found.ChainId == chain
            && Networks.HasInterop(chain, time.GetUtcNow());
        return mayMiss && !await scout.IsSupernodeAsync(url, cancellationToken) ? trial.NoSupernode() : trial;
    }

    private async Task<Trial> LookAsync(
        string about, Uri url, IReadOnlyList<SecretFile> secrets, ulong? chain, bool isFed,
        CancellationToken cancellationToken) =>
        await JudgeAsync(about, await scout.LookAsync(url, secrets, cancellationToken), secrets, chain, isFed, cancellationToken);

    private async Task<Trial> JudgeAsync(
        string about, FoundNode found, IReadOnlyList<SecretFile> secrets, ulong? chain, bool isFed,
        CancellationToken cancellationToken)
    {
        FoundNode? later = null;
        if (found is { Fault: null, Head: { } head } && time.GetUtcNow() - head.Time > NodeTrials.AgeMax)
        {
            await Task.Delay(secondLook, time, cancellationToken);
            later = await scout.LookAsync(found.Url, secrets, cancellationToken);
        }

        return NodeTrials.Judge(about, found, later, chain, isFed, time.GetUtcNow());
    }

    /// <summary>Whether the service could listen, or listens already.</summary>
    private async Task<Trial> TryPortsAsync(CancellationToken cancellationToken)
    {
        const string about = "ports";
        try
        {
            PortCheck.Check(plan);
            return new Trial(about, null, "They are free for the service.");
        }
        catch (IOException e)
        {
            IPEndPoint listen = plan.Gateway!.Listen[0];
            IPAddress address = listen.Address.Equals(IPAddress.Any) ? IPAddress.Loopback
                : listen.Address.Equals(IPAddress.IPv6Any) ? IPAddress.IPv6Loopback : listen.Address;
            Uri url = new($"http://{new IPEndPoint(address, listen.Port)}");
            return await IsOpSyncAsync(url, cancellationToken)
                ? new Trial(about, null, $"OpSync runs at {url.Authority}: 'opsync doctor --gateway {url}' asks how it stands.")
                : new Trial(about, TroubleLevel.Critical, e.Message);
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

    /// <summary>Whether somebody is there. Nothing is sent: that would be read as an incident, or as a sign of life.</summary>
    private static async Task<Trial> TryReceiverAsync(string what, Uri url, string advice, CancellationToken cancellationToken)
    {
        string about = $"{what} {url.Host}";   // what follows the host may be a secret
        return await Reach.ConnectAsync(url.IdnHost, url.Port, cancellationToken) is { } problem
            ? new Trial(
                about, TroubleLevel.Warning, $"Nobody can be reached at port {url.Port}: {problem}.", advice)
            : new Trial(about, null, what == "webhook"
                ? "It takes connections. With --send-alert it gets a trial message." : "It takes connections.");
    }

    /// <summary>Whether the service could write there, if it runs as the same user, and how much.</summary>
    private static Trial TryDisk(string directory)
    {
        string place = Path.GetFullPath(directory);
        while (!Directory.Exists(place)) place = Path.GetDirectoryName(place)!;
        if (WhyNotWritable(place) is { } problem)
        {
            return new Trial(
                "disk", TroubleLevel.Critical, $"User {Environment.UserName} cannot write to {place}: {problem}",
                "Let the user of the service write there, or try this as that user: sudo -u opsync opsync doctor ...");
        }

        long free = new DriveInfo(place).AvailableFreeSpace;
        string text = $"{Figures.Bytes(free)} are free for {directory}, and user {Environment.UserName} may write there.";
        return free >= FreeLow ? new Trial("disk", null, text) : new Trial(
            "disk", free < FreeMin ? TroubleLevel.Critical : TroubleLevel.Warning, text,
            "Take a larger one with 'dataDir', or keep less with 'keep', for instance \"30d\".");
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
