using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Cli.Diagnostics;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Multiaddrs;

namespace OpSync.Cli.Init;

/// <summary>A chain in the generated configuration.</summary>
/// <param name="Network">The known network name, or null if a rollup file defines the chain.</param>
/// <param name="Name">The display name.</param>
/// <param name="Rollup">The rollup config to write next to the configuration; null for a known network.</param>
internal sealed record InitChain(ulong Id, string? Network, string Name, byte[]? Rollup)
{
    /// <summary>The trusted sources of safe and finalized heads; may be empty.</summary>
    public IReadOnlyList<ProbedNode> Sources { get; init; } = [];

    /// <summary>The kind of the sources, if the operator specified it.</summary>
    public string? SourceKind { get; init; }

    /// <summary>The block signer address, if it must be configured.</summary>
    public string? Signer { get; init; }

    /// <summary>L1 endpoint from which to read the signer address.</summary>
    public string? L1 { get; init; }

    /// <summary>The JSON-RPC URL of the source's execution client, if it was entered at a prompt.</summary>
    public Uri? SourceRpc { get; init; }

    /// <summary>The history source to write; null to leave it unchanged.</summary>
    public Uri? HistorySource { get; init; }

    /// <summary>The retention policy to write; null to leave it unchanged.</summary>
    public string? Keep { get; init; }

    /// <summary>True if the chain is producing blocks, so that its growth can prove finality.</summary>
    public bool IsLive { get; init; }

    /// <summary>True if the chain's nodes are added in observe mode.</summary>
    public bool IsObserved { get; init; }

    /// <summary>The chain's rules.</summary>
    public ChainSpec Spec =>
        Rollup is not null && RollupConfig.TryRead(Rollup, out ChainSpec? spec, out _) ? spec : ValueParser.Chain(Network, null);
}

/// <summary>Builds a configuration from the probe results, with a human-readable summary.</summary>
internal static class InitConfigBuilder
{
    /// <summary>Maximum time between the heads of two ports of one client, which are probed separately.</summary>
    private static readonly TimeSpan ProbeSkew = TimeSpan.FromSeconds(2);

    private static readonly JsonSerializerOptions Indented = new()
    {
        WriteIndented = true,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>Returns the name of a chain's rollup file.</summary>
    public static string RollupName(InitChain chain, int chains) =>
        chains == 1 ? "rollup.json" : string.Create(CultureInfo.InvariantCulture, $"rollup-{chain.Id}.json");

    /// <param name="reached">The peers from <see cref="FindOtherPeers"/> that accept connections.</param>
    /// <param name="dataDir">The data directory; null for the default.</param>
    /// <param name="directory">Directory of the configuration file, to which its paths are relative.</param>
    public static (string Json, IReadOnlyList<string> Sentences) Build(
        IReadOnlyList<InitChain> chains, IReadOnlyList<ProbedNode> nodes, IReadOnlySet<string> reached, string? dataDir,
        string directory, int p2pPort = LocalPorts.DefaultP2p)
    {
        List<string> summary = [];
        JsonArray chainList = [];
        JsonArray nodeList = [];
        HashSet<string> names = [];
        foreach (InitChain chain in chains)
        {
            ProbedNode[] own = [.. nodes.Where(n => n.ChainId == chain.Id)];
            bool isDriver = false;
            chainList.Add(Chain(chain, own, [.. PeersOf(own)], chains.Count, summary));
            if (FindOtherPeers(chain, own).Where(reached.Contains).ToArray() is [_, ..] others)
            {
                summary.Add("omits these peers, whose addresses may change. Add the permanent ones to chains[].peers: "
                    + string.Join(", ", others));
            }

            if (chain.IsObserved)
            {
                AddObserved(nodeList, own, chain, namesChain: chains.Count > 1, names, directory, summary);
                continue;
            }

            foreach (ProbedNode node in own.Where(static n => n is { AcceptsPayloads: true, IsSupernode: false }))
            {
                string name = NameOf(node, nodes.Where(static n => n.AcceptsPayloads), names);
                bool hasSupernode = HasSupernode(node, own);
                JsonObject json = Node(node, name, directory, summary, hasSupernode);
                isDriver |= node.Kind == ProbedNodeKind.Engine && !hasSupernode && !node.HasNoDriver;
                if (chains.Count > 1) json.Insert(1, "chain", chain.Name);
                AddRpc(json, node, chain, own, summary);
                nodeList.Add(json);
            }

            if (!isDriver) continue;
            summary.Add("stays on standby while an op-node drives a client, and takes over if the op-node fails"
                + (chain.Sources is [{ Kind: ProbedNodeKind.OpNode, IsGateway: false } source, ..]
                    ? $". The source {source.DisplayUrl} must keep running, with its own execution client" : ""));
        }

        string data = dataDir is null ? "opsync-data" : Within(dataDir, directory);
        JsonObject root = new() { ["dataDir"] = data, ["chains"] = chainList };
        if (nodeList.Count > 0) root["nodes"] = nodeList;

        if (P2p(chains, p2pPort, summary) is { Count: > 0 } p2p) root["p2p"] = p2p;
        return (root.ToJsonString(Indented) + "\n", summary);
    }

    /// <summary>
    /// Returns the static peers: a gateway's silos and the listed nodes, except op-supernodes, which by default select a new P2P
    /// port on each start. A static peer that disappears is an incident until the operator removes it.
    /// </summary>
    public static IReadOnlyList<string> PeersOf(IReadOnlyList<ProbedNode> nodes) =>
    [
        .. nodes.Where(static n => !n.IsSupernode).Select(static n => n.Peer).OfType<string>()
            .Concat(nodes.SelectMany(static n => n.SiloPeers)).DistinctBy(IdOf),
    ];

    /// <summary>
    /// Returns peers to suggest, because only the operator knows whether their addresses are permanent. Public peers are found by
    /// discovery, so they are included only for an unknown network, which has no discovery.
    /// </summary>
    public static IReadOnlyList<string> FindOtherPeers(InitChain chain, IReadOnlyList<ProbedNode> nodes) =>
    [
        .. nodes.Select(static n => n.Peer).OfType<string>()
            .Concat(nodes.SelectMany(static n => n.ConnectedPeers).Where(o => chain.Network is null || IsPrivate(o)))
            .ExceptBy(PeersOf(nodes).Select(IdOf), IdOf),
    ];

    private static string IdOf(string peer) => peer[(peer.LastIndexOf('/') + 1)..];

    private static JsonObject P2p(IReadOnlyList<InitChain> chains, int port, List<string> summary)
    {
        JsonObject json = [];

        // Discovery is enabled by default only for a named network, and here a rollup file replaces the name.
        if (chains.Any(static c => c is { Network: not null, Rollup: not null })) json["discovery"] = true;
        if (port != LocalPorts.DefaultP2p)
        {
            json["listen"] = $"/ip4/0.0.0.0/tcp/{port}";
            summary.Add($"listens for peers on TCP and UDP port {port}, because another program uses {LocalPorts.DefaultP2p}");
        }

        return json;
    }

    private static void AddObserved(
        JsonArray entries, ProbedNode[] nodes, InitChain chain, bool namesChain, HashSet<string> names, string directory,
        List<string> summary)
    {
        // A node that has only batched blocks would count as stalled between any two batches.
        ProbedNode[] observed =
        [
            .. nodes.Where(
                static n => n is { IsSupernode: false, IsProvider: false, IsGateway: false, HasOnlyBatchedBlocks: false }),
        ];
        foreach (ProbedNode node in observed)
        {
            JsonObject json = new() { ["name"] = NameOf(node, observed, names) };
            if (namesChain) json["chain"] = chain.Name;
            string setting = node.Kind switch
            {
                ProbedNodeKind.OpNode => "opNode",
                ProbedNodeKind.Engine => "engine",
                _ => "rpc",
            };
            json[setting] = node.Url.OriginalString;
            if (node.SecretFile is { } secret) json["jwtSecret"] = Within(secret, directory);
            json["driver"] = HasSupernode(node, nodes) ? NodeSetup.Supernode : NodeSetup.Observe;
            entries.Add(json);
            summary.Add($"observes {node.Software} {node.DisplayUrl}, as '{json["name"]}', and cannot change it");
            if (!IsPartOfSource(node, chain, nodes)) continue;

            json["replica"] = false;
            if (node.Kind != ProbedNodeKind.OpNode)
            {
                summary.Add($"takes '{json["name"]}' for the source's client. If users call it, remove its \"replica\" setting");
            }
        }
    }

    /// <summary>The first JSON-RPC URL is that of the source's client, unless a prompt supplied that one.</summary>
    private static bool IsPartOfSource(ProbedNode node, InitChain chain, ProbedNode[] nodes) =>
        chain.Sources.Any(source => source.Url == node.Url)
        || (chain is { Sources.Count: > 0, SourceRpc: null } && node == FirstClient(nodes));

    /// <summary>Returns null behind a gateway, which has no client, unless an op-node is listed too.</summary>
    private static ProbedNode? FirstClient(ProbedNode[] nodes)
    {
        ProbedNode[] sources = Array.FindAll(nodes, static n => n.Kind == ProbedNodeKind.OpNode);
        if (sources is not [] && Array.TrueForAll(sources, static n => n.IsGateway)) return null;
        return Array.Find(nodes, static n => n is { Kind: ProbedNodeKind.Execution, IsProvider: false });
    }

    private static bool HasSupernode(ProbedNode node, ProbedNode[] nodes) =>
        node.Kind != ProbedNodeKind.OpNode && nodes.Any(n => n.IsSupernode && IsOnSameHost(n, node))
        && nodes.Count(n => n.Kind == node.Kind && IsOnSameHost(n, node)) == 1;

    private static bool HasSigner(InitChain chain) =>
        (chain.Signer ?? chain.L1) is not null || Networks.SignerOf(chain.Id) is not null;

    private static JsonObject Chain(InitChain chain, ProbedNode[] nodes, string[] peers, int chains, List<string> summary)
    {
        JsonObject json = [];
        if (chain.Rollup is null)
        {
            json["network"] = chain.Network;
        }
        else
        {
            json["rollup"] = RollupName(chain, chains);
            json["name"] = chain.Name;
        }

        AddTrust(json, chain, summary);
        if (chain.HistorySource is { } history) json["historySource"] = history.OriginalString;
        AddDataSources(json, chain, nodes, peers, summary);
        if (chain.IsLive) json["follow"] = new JsonObject { ["finality"] = "proven" };
        if (chain.Keep is { } keep) json["keep"] = keep;
        return json;
    }

    private static void AddTrust(JsonObject json, InitChain chain, List<string> summary)
    {
        if (chain.Signer is { } signer) json["signer"] = signer;
        if (chain.L1 is { } l1) json["l1"] = l1;
        if (chain.Sources is [var source, ..])
        {
            json["source"] = chain.Sources.Count == 1 ? source.Url.OriginalString
                : new JsonArray([.. chain.Sources.Select(static s => JsonValue.Create(s.Url.OriginalString))]);
            if (chain.SourceKind is { } kind) json["sourceKind"] = kind;
            string trusted = chain.Sources.Count == 1 ? source.DisplayUrl
                : $"the majority of {string.Join(", ", chain.Sources.Select(static s => s.DisplayUrl))}";
            summary.Add($"follows {chain.Name}, and trusts {trusted} for safe and finalized heads");
            if (!HasSigner(chain))
            {
                summary.Add(
                    "receives no new blocks while that source is down. Set a signer to accept blocks that the sequencer signed");
            }
        }
        else
        {
            summary.Add(!HasSigner(chain)
                ? $"cannot verify new blocks of {chain.Name}: configure a source or a signer"
                : $"follows {chain.Name}, and trusts the blocks that its sequencer signed");
        }

        if (SetupAdvice.FindMissingL1(chain.Name, chain.Id, chain.L1 is not null) is not null)
            summary.Add($"cannot follow a change of the block signer of {chain.Name}: set chains[].l1, or use --l1 URL");
    }

    private static void AddDataSources(JsonObject json, InitChain chain, ProbedNode[] nodes, string[] peers, List<string> summary)
    {
        if (peers.Length > 0)
        {
            json["peers"] = new JsonArray([.. peers.Select(static p => JsonValue.Create(p))]);
            int gossip = peers.Count(SetupAdvice.IsGossipPeer);
            string devp2p = gossip == peers.Length ? "" : $" and {Count(peers.Length - gossip, "devp2p peer")}";
            summary.Add($"connects to {Count(gossip, "gossip peer")}{devp2p} of your network"
                + (chain.Network is null ? "" : ", and to discovered peers"));
        }

        IEnumerable<ProbedNode> clients = nodes.Where(static n => n.Kind == ProbedNodeKind.Execution);

        // In observe mode, the first client is that of the source. The others are replicas.
        if (chain.IsObserved) clients = clients.Where(n => n.IsProvider || n == FirstClient(nodes));
        List<Uri> endpoints = [.. nodes.Where(static n => n.IsGateway).Concat(clients).Select(static n => n.Url)];
        if (chain.SourceRpc is { } sourceRpc) endpoints.Add(sourceRpc);
        if (endpoints.Count == 0) return;
        json["endpoints"] = new JsonArray([.. endpoints.Select(static u => JsonValue.Create(u.OriginalString))]);
        summary.Add($"requests missing blocks from {string.Join(" and ", endpoints.Select(static u => u.Authority))}");
    }

    /// <summary>
    /// Names a node after its host, adding its kind if the host has several nodes. A local node is named by its kind alone.
    /// </summary>
    private static string NameOf(ProbedNode node, IEnumerable<ProbedNode> nodes, HashSet<string> taken)
    {
        string host = node.Url.IdnHost.Trim('[', ']').Replace(':', '-');
        string kind = node switch
        {
            { Kind: ProbedNodeKind.OpNode } => "op-node",
            { Software.Length: > 0 } => node.Software.ToLowerInvariant(),
            _ => "engine",
        };
        string remoteName = nodes.Count(n => IsOnSameHost(n, node)) > 1 ? $"{host}-{kind}" : host;
        string name = node.Url.IsLoopback ? kind : remoteName;
        string found = name;
        for (int i = 2; !taken.Add(found); i++) found = string.Create(CultureInfo.InvariantCulture, $"{name}-{i}");
        return found;
    }

    /// <summary>
    /// Sets a client's <c>rpc</c> if nothing suggests a second client on its host. An op-node has a client of its own, and two
    /// clients at the tip cannot be distinguished.
    /// </summary>
    private static void AddRpc(JsonObject json, ProbedNode node, InitChain chain, ProbedNode[] nodes, List<string> summary)
    {
        ProbedNode[] others = [.. nodes.Where(n => n != node && IsOnSameHost(n, node))];
        if (node.Kind != ProbedNodeKind.Engine || !others.Any(static n => n.Kind == ProbedNodeKind.Execution)) return;
        if (others is [var only] && !chain.Sources.Contains(only) && (only.Head?.Time - node.Head?.Time)?.Duration() <= ProbeSkew)
            json["rpc"] = only.Url.OriginalString;
        else
            summary.Add($"cannot determine the JSON-RPC URL of '{json["name"]}': set the node's \"rpc\" to monitor that port");
    }

    private static bool IsOnSameHost(ProbedNode one, ProbedNode other) => one.Url.IdnHost == other.Url.IdnHost;

    /// <param name="hasSupernode">True if this is the chain's only client on an op-supernode's host.</param>
    private static JsonObject Node(
        ProbedNode node, string name, string directory, List<string> summary, bool hasSupernode)
    {
        JsonObject json = new() { ["name"] = name };
        if (node.Kind == ProbedNodeKind.OpNode)
        {
            json["opNode"] = node.Url.OriginalString;
            summary.Add($"keeps op-node {node.DisplayUrl} at the tip, as '{name}'");
            return json;
        }

        json["engine"] = node.Url.OriginalString;
        if (node.SecretFile is { } secret) json["jwtSecret"] = Within(secret, directory);
        if (hasSupernode)
        {
            json["driver"] = NodeSetup.Supernode;
            summary.Add(
                $"monitors {node.Software} {node.DisplayUrl}, as '{name}', and never drives it: its op-supernode does");
            return json;
        }

        summary.Add($"keeps {node.Software} {node.DisplayUrl} at the tip, as '{name}'");
        if (!node.HasNoDriver) return json;
        json["driver"] = NodeSetup.SoleDriver;
        summary.Add($"is the only driver of '{name}', whose head is not advancing. If it has an op-node, remove its \"driver\"");
        return json;
    }

    /// <summary>Returns a relative path if it is inside the directory, otherwise an absolute path.</summary>
    public static string Within(string path, string directory)
    {
        string full = Path.GetFullPath(path);
        string relative = Path.GetRelativePath(directory, full);
        return relative.StartsWith("..", StringComparison.Ordinal) ? full : relative;
    }

    private static bool IsPrivate(string peer) =>
        Multiaddr.TryParse(peer, out Multiaddr? address)
            && address.IpAddress is { } ip && !IPAddress.IsLoopback(ip) && !PublicAddress.IsPublic(ip);

    private static string Count(int count, string thing) =>
        string.Create(CultureInfo.InvariantCulture, $"{count} {thing}{(count == 1 ? "" : "s")}");
}
