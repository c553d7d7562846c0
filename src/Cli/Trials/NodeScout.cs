using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json;
using OpSync.Cli.Configuration;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Devp2p.Records;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Silo.Asking;
using OpSync.Silo.Heads;
using OpSync.Silo.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.Cli.Trials;

/// <summary>Finds out who answers at a URL, where it stands, and how its own network reaches it.</summary>
/// <param name="rpc">Asks. It is the one of the service, so that what works here works there.</param>
/// <param name="time">Clock of tokens and time limits.</param>
internal sealed class NodeScout(JsonRpcClient rpc, TimeProvider time)
{
    /// <summary>Peers of one node that are told.</summary>
    private const int OthersMax = 16;

    /// <summary>Characters of a version that are shown.</summary>
    private const int VersionLengthMax = 40;

    /// <summary>Looks at one URL.</summary>
    /// <param name="secrets">Secrets to try if it wants one.</param>
    public async Task<FoundNode> LookAsync(Uri url, IReadOnlyList<SecretFile> secrets, CancellationToken cancellationToken)
    {
        FoundNode found = await LookAsync(url, secret: null, cancellationToken);
        foreach (SecretFile secret in found.WantsSecret ? secrets : [])
        {
            found = await LookAsync(url, secret, cancellationToken);
            if (found.Fault is null) return found;
        }

        return found;
    }

    /// <summary>Whether an op-supernode answers there. It knows which blocks other chains make invalid.</summary>
    public async Task<bool> IsSupernodeAsync(Uri url, CancellationToken cancellationToken)
    {
        NodeRpc root = new(
            rpc, new NodeAddress(0, NodeKind.OpNode, new Uri(url, "/"), JwtSecret: null), time, cancellationToken);
        return (await root.CallAsync(SourcePoll.SupernodeMethod, "[]")).Trouble is null;
    }

    private async Task<FoundNode> LookAsync(Uri url, SecretFile? secret, CancellationToken cancellationToken)
    {
        NodeRpc node = new(rpc, new NodeAddress(0, NodeKind.Engine, url, secret?.Secret), time, cancellationToken);
        (JsonElement config, NodeAnswer? trouble) = await node.CallAsync("optimism_rollupConfig", "[]");
        if (trouble is null) return await LookAtOpNodeAsync(url, node, config, cancellationToken);

        // Whoever answers with an error is there, and may be of the other kind. Each has its own error for an unknown method.
        bool isClosed = trouble.Status is NodeStatusCode.Unreachable or NodeStatusCode.Late or NodeStatusCode.Forbidden
            or NodeStatusCode.OtherHost;
        if (!isClosed)
        {
            (JsonElement id, NodeAnswer? silence) = await node.CallAsync("eth_chainId", "[]", JsonValueKind.String);
            if (silence is null && id.Number() is { } chain)
                return await LookAtClientAsync(url, node, chain, secret, cancellationToken);
            return await LookBehindProxyAsync(url, node) ?? new FoundNode(url, FoundKind.Nobody)
            {
                Fault = "Something answers there, but neither as op-node nor as execution client. Look at the port: "
                    + "op-node usually has 9545, an execution client 8545, and its Engine API 8551.",
            };
        }

        bool wantsSecret = trouble.Status == NodeStatusCode.Forbidden;
        return new FoundNode(url, wantsSecret ? FoundKind.Engine : FoundKind.Nobody)
        {
            WantsSecret = wantsSecret,
            Fault = wantsSecret && secret is null
                ? "It is an Engine API and wants a JWT secret: name its file with --jwt-secret."
                : NodeTrouble.Explain(NodeKind.Engine, trouble, null).Text,
        };
    }

    /// <summary>An op-node whose proxy passes on the question for its heads only; null if none answers there.</summary>
    private static async Task<FoundNode?> LookBehindProxyAsync(Uri url, NodeRpc node)
    {
        (JsonElement status, NodeAnswer? silence) = await node.CallAsync("optimism_syncStatus", "[]");
        if (silence is not null || SyncStatus.Read(status, out SyncStatus? heads) is not null) return null;
        return new FoundNode(url, FoundKind.OpNode)
        {
            Program = "op-node",
            Head = HeadOf(heads),
            HidesChain = true,
            Fault = "It is an op-node, and does not say of which chain: let the proxy before it pass optimism_rollupConfig on.",
        };
    }

    private async Task<FoundNode> LookAtOpNodeAsync(
        Uri url, NodeRpc node, JsonElement config, CancellationToken cancellationToken)
    {
        byte[] rollup = Encoding.UTF8.GetBytes(config.GetRawText());
        bool isRead = RollupConfig.TryRead(rollup, out ChainSpec? chain, out string? error);
        ulong id = chain?.ChainId ?? config.Member("l2_chain_id").Number() ?? 0;
        (JsonElement status, NodeAnswer? silence) = await node.CallAsync("optimism_syncStatus", "[]");
        SyncStatus? heads = null;
        if (silence is null) SyncStatus.Read(status, out heads);
        (JsonElement version, _) = await node.CallAsync("optimism_version", "[]", JsonValueKind.String);

        // Without a block it complains of that (-32602), or says that it has no such method.
        (_, NodeAnswer? closed) = await node.CallAsync("admin_postUnsafePayload", "[]", JsonValueKind.Null);
        (JsonElement self, _) = await node.CallAsync("opp2p_self", "[]");
        (string? reached, string? unreached) = await FindPeerAsync(url, self, cancellationToken);
        return new FoundNode(url, FoundKind.OpNode)
        {
            Program = $"{ProgramOf(self)} {VersionOf(version)}".TrimEnd(),
            ChainId = id,
            Chain = chain,
            Rollup = isRead ? RollupNotes.NameUnplanned(rollup, chain!) : null,
            SystemConfig = config.Member("l1_system_config_address").Text(),
            Head = HeadOf(heads),
            TakesBlocks = closed?.Status != NodeStatusCode.NoMethod,
            IsSupernode = await IsSupernodeAsync(url, cancellationToken),
            Peer = reached,
            ClosedPeer = unreached,
            Others = await FindOthersAsync(node),
            Fault = isRead ? null : $"Its rollup configuration cannot be used: {error}.",
        };
    }

    private async Task<FoundNode> LookAtClientAsync(
        Uri url, NodeRpc node, ulong chain, SecretFile? secret, CancellationToken cancellationToken)
    {
        string name = await NodePrograms.NameAsync(node);
        (JsonElement block, NodeAnswer? trouble) = await node.CallAsync("eth_getBlockByNumber", "[\"latest\",false]");
        (JsonElement info, _) = await node.CallAsync("admin_nodeInfo", "[]");
        string? enode = EnodeUrl.TryParse(info.Member("enode").Text(), out EnodeUrl? own) && own.TcpPort > 0
            ? (own with { Host = url.IdnHost }).ToString() : null;

        // The Engine API may want no secret.
        bool isEngine = secret is not null || (
            await node.CallAsync("engine_exchangeCapabilities", "[[]]", JsonValueKind.Array)).Trouble is null;
        bool isReached = enode is not null && await Reach.TryAsync(enode, cancellationToken) is null;
        return new FoundNode(url, isEngine ? FoundKind.Engine : FoundKind.Execution)
        {
            Program = name.Length > 0 ? name : "client",
            ChainId = chain,
            Head = trouble is null && block.Member("number").Number() is { } number
                && block.Member("timestamp").Number() is { } seconds ? HeadOf(number, seconds) : null,
            TakesBlocks = isEngine,
            SecretFile = secret?.Path,
            Peer = isReached ? enode : null,
            ClosedPeer = isReached ? null : enode,
        };
    }

    /// <summary>Its libp2p address. What it says of itself is often an address inside a container; the host that answers here is
    /// tried first.</summary>
    private static async Task<(string? Reached, string? Closed)> FindPeerAsync(
        Uri url, JsonElement self, CancellationToken cancellationToken)
    {
        if (!TryReadPeer(self, out PeerId? id)) return (null, null);
        Multiaddr[] told = [.. AddressesOf(self)];
        string host = url.HostNameType switch { UriHostNameType.IPv4 => "ip4", UriHostNameType.IPv6 => "ip6", _ => "dns4" };
        IEnumerable<string> here = told.Select(static a => a.TcpPort).OfType<int>().Distinct().Select(
            port => string.Create(CultureInfo.InvariantCulture, $"/{host}/{url.IdnHost.Trim('[', ']')}/tcp/{port}/p2p/{id}"));
        string[] all = [.. here.Concat(told.Select(a => a.WithPeerId(id).ToString())).Distinct()];
        foreach (string address in all)
        {
            if (await Reach.TryAsync(address, cancellationToken) is null) return (address, null);
        }

        return (null, all.FirstOrDefault());
    }

    private static async Task<IReadOnlyList<string>> FindOthersAsync(NodeRpc node)
    {
        (JsonElement answer, NodeAnswer? trouble) = await node.CallAsync("opp2p_peers", "[true]");
        if (trouble is not null || !answer.TryGetProperty("peers", out JsonElement peers)
            || peers.ValueKind != JsonValueKind.Object)
            return [];
        List<string> others = [];
        foreach (JsonProperty peer in peers.EnumerateObject().Take(OthersMax))
        {
            if (peer.Value.ValueKind == JsonValueKind.Object && TryReadPeer(peer.Value, out PeerId? id)
                && AddressesOf(peer.Value).FirstOrDefault() is { } address) others.Add(address.WithPeerId(id).ToString());
        }

        return others;
    }

    /// <summary>Its program, by the name that it has among peers.</summary>
    private static string ProgramOf(JsonElement self) => self.Member("userAgent").Text() switch
    {
        "base" => "base-consensus",
        "kona" => "kona-node",
        _ => "op-node",
    };

    private static string VersionOf(JsonElement text) =>
        new([.. Output.Window.Clean(text.Text() ?? "").Take(VersionLengthMax)]);

    private static (ulong, DateTimeOffset)? HeadOf(SyncStatus? heads) =>
        heads is not null && SyncStatus.IsKnown(heads.UnsafeL2)
            ? HeadOf(heads.UnsafeL2.Id.Number, heads.UnsafeL2.Timestamp) : null;

    private static (ulong, DateTimeOffset)? HeadOf(ulong number, ulong seconds) =>
        seconds <= RollupConfig.TimeMax ? (number, DateTimeOffset.FromUnixTimeSeconds((long)seconds)) : null;

    private static bool TryReadPeer(JsonElement json, [NotNullWhen(true)] out PeerId? id)
    {
        id = null;
        return json.Member("peerID").Text() is { } text && PeerId.TryParse(text, out id);
    }

    private static IEnumerable<Multiaddr> AddressesOf(JsonElement json)
    {
        if (!json.TryGetProperty("addresses", out JsonElement list) || list.ValueKind != JsonValueKind.Array) yield break;
        foreach (JsonElement item in list.EnumerateArray().Take(OthersMax))
        {
            if (item.Text() is { } text && Multiaddr.TryParse(text, out Multiaddr? address)
                && address.TcpPort is not null) yield return address;
        }
    }
}
