using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Peers;
using OpSync.Devp2p.Records;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Modules.Fleet.Calls;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Heads.Polling;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;

namespace OpSync.Cli.Diagnostics;

/// <summary>Probes a URL for the kind of node, its head and its P2P address.</summary>
/// <param name="rpc">The same RPC client as the service uses, so that results carry over.</param>
/// <param name="time">Clock for JWTs and timeouts.</param>
/// <param name="isReadOnly">Returns true for a URL that must not even receive an empty payload call.</param>
internal sealed class NodeProber(JsonRpcClient rpc, TimeProvider time, Func<Uri, bool> isReadOnly)
{
    /// <summary>The start of the version that OpSync reports.</summary>
    public const string OpSyncPrefix = "opsync/";

    /// <summary>Maximum displayed length of a version string.</summary>
    private const int VersionLengthMax = 40;

    /// <summary>Maximum number of chains read from an op-supernode.</summary>
    private const int ChainsMax = 128;

    /// <summary>A source counts as synced if the L1 block that it derives from is at most this old.</summary>
    private static readonly TimeSpan L1AgeMax = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<Uri, ProbedNode> _results = [];

    /// <summary>The latest result for each probed URL.</summary>
    public IReadOnlyDictionary<Uri, ProbedNode> Results => _results;

    /// <summary>Probes one URL.</summary>
    /// <param name="secrets">JWT secrets to try if the node requires one.</param>
    public async Task<ProbedNode> ProbeAsync(Uri url, IReadOnlyList<SecretFile> secrets, CancellationToken cancellationToken)
    {
        ProbedNode found = await ProbeAsync(url, secret: null, cancellationToken);
        foreach (SecretFile secret in found.RequiresSecret ? secrets : [])
        {
            found = await ProbeAsync(url, secret, cancellationToken);
            if (found.Fault is null) break;
        }

        _results[url] = found;
        return found;
    }

    /// <summary>Probes an op-node's URL as an RPC provider. Returns null if it serves no execution client's methods.</summary>
    public async Task<ProbedNode?> ProbeProviderAsync(Uri url, CancellationToken cancellationToken)
    {
        NodeRpc node = Connect(url, secret: null, cancellationToken);
        (JsonElement id, NodeRpcResponse? failure) = await node.CallAsync("eth_chainId", "[]", JsonValueKind.String);

        // An op-node lacks the method, and its proxy may forbid it. Any other failure may be that of a provider's backend.
        if (failure is { IsTransient: true } or { Status: not (NodeStatusCode.NoMethod or NodeStatusCode.Forbidden) })
        {
            return new ProbedNode(url, ProbedNodeKind.None)
            {
                Fault = $"Cannot tell whether this is an op-node or an RPC provider, because eth_chainId failed: {failure.Text}. "
                    + "Try again, or name it with --source.",
            };
        }

        if (failure is not null || id.Number() is not { } chain) return null;
        ProbedNode found = await ProbeClientAsync(url, node, chain, secret: null, cancellationToken) with { IsProvider = true };
        _results[url] = found;
        return found;
    }

    /// <summary>True if OpSync serves both the op-node's and the execution client's methods at a node's URL.</summary>
    public async Task<bool> IsOpSyncAsync(ProbedNode node, CancellationToken cancellationToken)
    {
        if (node.Fault is not null || !node.Version.StartsWith(OpSyncPrefix, StringComparison.Ordinal)) return false;
        NodeRpc client = Connect(node.Url, secret: null, cancellationToken);
        (JsonElement version, _) = await client.CallAsync("web3_clientVersion", "[]", JsonValueKind.String);
        return version.Text()?.StartsWith(OpSyncPrefix, StringComparison.Ordinal) == true;
    }

    /// <summary>Returns whether the URL is an op-supernode, which detects blocks that are invalidated by other chains.</summary>
    public async Task<bool> IsSupernodeAsync(Uri url, CancellationToken cancellationToken)
    {
        NodeRpc root = new(
            rpc, new NodeAddress(0, NodeKind.OpNode, new Uri(url, "/"), JwtSecret: null), time, cancellationToken);
        return (await root.CallAsync(TrustedSourceClient.SupernodeMethod, "[]")).Error is null;
    }

    /// <summary>Returns whether a node is an op-node that would serve a proof of finality with <c>--safedb.path</c>.</summary>
    public async Task<bool> LacksSafeHeadDatabaseAsync(ProbedNode node, CancellationToken cancellationToken)
    {
        if (!node.DerivesBlocks) return false;
        SafeHeadReader reader = new(rpc, time, l1: null) { CallTimeout = TimeSpan.FromSeconds(10) };
        await reader.ReadAsync(new SourceEndpoint(node.Url, SourceKind.OpNode, []), height: 0, cancellationToken);
        return reader.LacksDatabase;
    }

    /// <summary>Requests the heads that the service needs from a history source. Returns why that failed, or null.</summary>
    public async Task<string?> FindHistoryProblemAsync(Uri url, ulong chainId, CancellationToken cancellationToken)
    {
        SourceBlockReader reader = new(rpc, chainId);
        SourceEndpoint source = new(url, SourceKind.Execution, []);
        return (await reader.FindTaggedAsync(source, "safe", cancellationToken)).Problem
            ?? (await reader.FindTaggedAsync(source, "finalized", cancellationToken)).Problem;
    }

    /// <summary>True if an op-node reports that it builds blocks. That needs its admin API.</summary>
    public async Task<bool> IsSequencingAsync(ProbedNode node, CancellationToken cancellationToken)
    {
        if (node is not { Kind: ProbedNodeKind.OpNode, Fault: null }) return false;
        NodeRpc admin = ConnectForQuery(node.Url, cancellationToken);
        (JsonElement isActive, _) = await admin.CallAsync("admin_sequencerActive", "[]", JsonValueKind.True);
        return isActive.ValueKind == JsonValueKind.True;
    }

    /// <summary>True if a server rejects a query method. The call has no parameters, so it causes no work.</summary>
    public async Task<bool> LacksMethodAsync(Uri url, string method, CancellationToken cancellationToken) =>
        (await ConnectForQuery(url, cancellationToken).CallAsync(method, "[]")).Error?.Status == NodeStatusCode.NoMethod;

    /// <summary>Returns the number of an execution client's latest block, or null if the call fails.</summary>
    public async Task<ulong?> ReadHeadAsync(Uri url, JwtSecret? secret, CancellationToken cancellationToken)
    {
        NodeRpc node = Connect(url, secret, cancellationToken);
        (JsonElement block, _) = await node.CallAsync("eth_getBlockByNumber", "[\"latest\",false]");
        return block.Member("number").Number();
    }

    /// <summary>
    /// Returns whether a server that does not identify itself as an Engine API may be a proxy for one. The call has no payload,
    /// so it changes nothing, and a regular RPC port responds with "method not found".
    /// </summary>
    public async Task<bool> MayAcceptPayloadsAsync(Uri url, JwtSecret? secret, CancellationToken cancellationToken)
    {
        NodeRpc node = Connect(url, secret, cancellationToken);
        (_, NodeRpcResponse? error) = await node.CallAsync("engine_newPayloadV4", "[]");
        return error?.Status is not (NodeStatusCode.NoMethod or NodeStatusCode.Forbidden);
    }

    private NodeRpc Connect(Uri url, JwtSecret? secret, CancellationToken cancellationToken) =>
        new(rpc, new NodeAddress(0, NodeKind.Engine, url, secret) { IsReadOnly = isReadOnly(url) }, time, cancellationToken);

    /// <summary>Connects without the allowlist of observe mode, so the server must not be an observed node.</summary>
    private NodeRpc ConnectForQuery(Uri url, CancellationToken cancellationToken) =>
        new(rpc, new NodeAddress(0, NodeKind.OpNode, url, JwtSecret: null), time, cancellationToken);

    private static bool DerivesBlocks(SyncStatus? heads) => heads is not null && SyncStatus.IsKnown(heads.PendingSafeL2);

    private bool IsWaitingForBatch(SyncStatus? heads) => heads is { HasHeads: true }
        && heads.UnsafeL2.Id.Number <= Math.Max(heads.SafeL2.Id.Number, heads.LocalSafeL2.Id.Number)
        && heads.CurrentL1.Timestamp >= (ulong)(time.GetUtcNow() - L1AgeMax).ToUnixTimeSeconds();

    private async Task<ProbedNode> ProbeAsync(Uri url, SecretFile? secret, CancellationToken cancellationToken)
    {
        NodeRpc node = Connect(url, secret?.Secret, cancellationToken);
        (JsonElement config, NodeRpcResponse? problem) = await node.CallAsync("optimism_rollupConfig", "[]");
        if (problem is null) return await ProbeOpNodeAsync(url, node, config, cancellationToken);

        // An error response means that a server is there, possibly an execution client. Clients differ in their error for an
        // unknown method.
        bool isClosed = problem.Status is NodeStatusCode.Unreachable or NodeStatusCode.Timeout or NodeStatusCode.Forbidden
            or NodeStatusCode.HostRejected;
        if (!isClosed)
        {
            (JsonElement id, NodeRpcResponse? failure) = await node.CallAsync("eth_chainId", "[]", JsonValueKind.String);
            if (failure is null && id.Number() is { } chain)
                return await ProbeClientAsync(url, node, chain, secret, cancellationToken);
            if (failure is { Status: NodeStatusCode.Unreachable or NodeStatusCode.Timeout })
            {
                string fault = NodeErrorMessages.Explain(NodeKind.Engine, failure, null).Text;
                return new ProbedNode(url, ProbedNodeKind.None) { Fault = fault };
            }

            ProbedNode? other = await ProbeBehindProxyAsync(url, node) ?? await ProbeSupernodeRootAsync(url, node);
            return other ?? ExplainUnidentified(url, failure?.Error);
        }

        bool wantsSecret = problem.Status == NodeStatusCode.Forbidden;
        return new ProbedNode(url, wantsSecret ? ProbedNodeKind.Engine : ProbedNodeKind.None)
        {
            RequiresSecret = wantsSecret,
            Error = wantsSecret ? problem.Error : null,
            Fault = wantsSecret && secret is null
                ? "This Engine API requires a JWT secret. Specify its file with --jwt-secret."
                : NodeErrorMessages.Explain(NodeKind.Engine, problem, null).Text,
        };
    }

    /// <summary>Only a missing method or a response that is not JSON-RPC suggests another kind of server.</summary>
    /// <param name="error">The failure of <c>eth_chainId</c>; null if its result was not a number.</param>
    private static ProbedNode ExplainUnidentified(Uri url, SourceError? error)
    {
        ProbedNode found = new(url, ProbedNodeKind.None);
        if (error is { Kind: not (SourceErrorKind.Unsupported or SourceErrorKind.InvalidResponse) })
            return found with { Error = error, Fault = $"All calls fail: {error.Text}. {error.Advice}" };
        return found with
        {
            Fault = $"The server is neither an op-node nor an execution client{(error is null ? "" : $": {error.Text}")}. "
                + "Check the port: op-node usually uses 9545, an execution client 8545, and its Engine API 8551.",
        };
    }

    /// <summary>Detects the root URL of an op-supernode. Returns null for any other server.</summary>
    private static async Task<ProbedNode?> ProbeSupernodeRootAsync(Uri url, NodeRpc node)
    {
        (JsonElement status, _) = await node.CallAsync(TrustedSourceClient.SupernodeMethod, "[]");
        if (status.Member("chains") is not { ValueKind: JsonValueKind.Object } chains) return null;
        List<ulong> ids = [];
        foreach (JsonProperty chain in chains.EnumerateObject().Take(ChainsMax))
        {
            if (ulong.TryParse(chain.Name, NumberStyles.None, CultureInfo.InvariantCulture, out ulong id)) ids.Add(id);
        }

        return new ProbedNode(url, ProbedNodeKind.None)
        {
            SupernodeChains = ids,
            Fault = $"This op-supernode can only be the trusted source of these chains: {string.Join(", ", ids)}.",
        };
    }

    private static ProbedNode RejectSidecar(Uri url) =>
        new(url, ProbedNodeKind.None) { Fault = $"Invalid op-node: {SyncStatus.SidecarError}." };

    /// <summary>Detects an op-node behind a proxy that forwards only the sync status. Returns null if there is none.</summary>
    private async Task<ProbedNode?> ProbeBehindProxyAsync(Uri url, NodeRpc node)
    {
        (JsonElement status, NodeRpcResponse? failure) = await node.CallAsync("optimism_syncStatus", "[]");
        if (SyncStatus.IsFromSidecar(status)) return RejectSidecar(url);
        if (failure is not null || SyncStatus.Read(status, out SyncStatus? heads) is not null) return null;
        return new ProbedNode(url, ProbedNodeKind.OpNode)
        {
            Software = "op-node",
            Head = HeadOf(heads),
            DerivesBlocks = DerivesBlocks(heads),
            HasOnlyBatchedBlocks = IsWaitingForBatch(heads),
            HidesChain = true,
            Fault = "The op-node does not report its chain. Allow optimism_rollupConfig in the proxy in front of it.",
        };
    }

    private async Task<ProbedNode> ProbeOpNodeAsync(
        Uri url, NodeRpc node, JsonElement config, CancellationToken cancellationToken)
    {
        byte[] rollup = Encoding.UTF8.GetBytes(config.GetRawText());
        bool isRead = RollupConfig.TryRead(rollup, out ChainSpec? chain, out string? error);
        ulong id = chain?.ChainId ?? config.Member("l2_chain_id").Number() ?? 0;
        (JsonElement status, NodeRpcResponse? failure) = await node.CallAsync("optimism_syncStatus", "[]");
        if (SyncStatus.IsFromSidecar(status)) return RejectSidecar(url);
        SyncStatus? heads = null;
        if (failure is null) SyncStatus.Read(status, out heads);
        (JsonElement version, _) = await node.CallAsync("optimism_version", "[]", JsonValueKind.String);

        // Without a payload, the response is either invalid params (-32602) or method not found.
        (_, NodeRpcResponse? closed) = await node.CallAsync("admin_postUnsafePayload", "[]", JsonValueKind.Null);
        (JsonElement self, _) = await node.CallAsync("opp2p_self", "[]");
        (string? reached, string? unreached) = await FindPeerAsync(url, self, cancellationToken);
        bool isSupernode = await IsSupernodeAsync(url, cancellationToken);

        // An op-supernode serves each chain under a path, where it reports the version of its embedded op-node.
        string software = isSupernode && url.AbsolutePath != "/" ? "op-supernode" : $"{SoftwareOf(self)} {VersionOf(version)}";
        return new ProbedNode(url, ProbedNodeKind.OpNode)
        {
            Software = software.TrimEnd(),
            Version = VersionOf(version),
            ChainId = id,
            Chain = chain,
            Rollup = isRead ? RollupWarnings.NameUnplanned(rollup, chain!) : null,
            SystemConfig = config.Member("l1_system_config_address").Text(),
            Head = HeadOf(heads),
            DerivesBlocks = DerivesBlocks(heads),
            AcceptsPayloads = closed?.Status != NodeStatusCode.NoMethod,
            IsSupernode = isSupernode,
            HasOnlyBatchedBlocks = self.ValueKind != JsonValueKind.Object && IsWaitingForBatch(heads),
            Peer = reached,
            UnreachablePeer = unreached,
            ConnectedPeers = await FindConnectedPeersAsync(node),
            Fault = isRead ? null : $"The op-node's rollup config cannot be used: {error}.",
        };
    }

    private async Task<ProbedNode> ProbeClientAsync(
        Uri url, NodeRpc node, ulong chain, SecretFile? secret, CancellationToken cancellationToken)
    {
        NodeSoftwareInfo software = await NodeSoftwareDetector.DetectClientAsync(node);
        (JsonElement block, NodeRpcResponse? problem) = await node.CallAsync("eth_getBlockByNumber", "[\"latest\",false]");
        (JsonElement info, _) = await node.CallAsync("admin_nodeInfo", "[]");
        string? enode = EnodeUrl.TryParse(info.Member("enode").Text(), out EnodeUrl? own) && own.TcpPort > 0
            ? (own with { Host = url.IdnHost }).ToString() : null;

        // The Engine API may not require a secret.
        bool isEngine = secret is not null || (
            await node.CallAsync("engine_exchangeCapabilities", "[[]]", JsonValueKind.Array)).Error is null;
        bool isReached = enode is not null && await PeerReachability.TryAsync(enode, cancellationToken) is null;
        return new ProbedNode(url, isEngine ? ProbedNodeKind.Engine : ProbedNodeKind.Execution)
        {
            Software = software.Client.Length > 0 ? software.Client : "client",
            Version = software.Version,
            ChainId = chain,
            Head = problem is null && block.Member("number").Number() is { } number
                && block.Member("timestamp").Number() is { } seconds ? HeadOf(number, seconds) : null,
            AcceptsPayloads = isEngine,
            SecretFile = secret?.Path,
            Peer = isReached ? enode : null,
            UnreachablePeer = isReached ? null : enode,
        };
    }

    /// <summary>
    /// Finds the node's libp2p address. The RPC host is tried first, because the advertised address is often internal to a
    /// container.
    /// </summary>
    private static async Task<(string? Reached, string? Closed)> FindPeerAsync(
        Uri url, JsonElement self, CancellationToken cancellationToken)
    {
        if (OpNodePeers.IdOf(self) is not { } id) return (null, null);
        Multiaddr[] advertised = [.. OpNodePeers.AddressesOf(self)];
        string host = url.HostNameType switch { UriHostNameType.IPv4 => "ip4", UriHostNameType.IPv6 => "ip6", _ => "dns4" };
        IEnumerable<string> here = advertised.Select(static a => a.TcpPort).OfType<int>().Distinct().Select(
            port => string.Create(CultureInfo.InvariantCulture, $"/{host}/{url.IdnHost.Trim('[', ']')}/tcp/{port}/p2p/{id}"));
        string[] all = [.. here.Concat(advertised.Select(a => a.WithPeerId(id).ToString())).Distinct()];
        foreach (string address in all)
        {
            if (await PeerReachability.TryAsync(address, cancellationToken) is null) return (address, null);
        }

        return (null, all.FirstOrDefault());
    }

    private static async Task<IReadOnlyList<string>> FindConnectedPeersAsync(NodeRpc node)
    {
        (JsonElement response, NodeRpcResponse? problem) = await node.CallAsync("opp2p_peers", "[true]");
        return problem is null ? [.. OpNodePeers.List(response).Select(static peer => peer.Address)] : [];
    }

    /// <summary>Identifies the implementation by its libp2p user agent.</summary>
    private static string SoftwareOf(JsonElement self) => self.Member("userAgent").Text() switch
    {
        "base" => "base-consensus",
        "kona" => "kona-node",
        _ => "op-node",
    };

    private static string VersionOf(JsonElement text) =>
        new([.. OpSync.Cli.Output.Terminal.Clean(text.Text() ?? "").Take(VersionLengthMax)]);

    private static (ulong, DateTimeOffset)? HeadOf(SyncStatus? heads) =>
        heads is not null && SyncStatus.IsKnown(heads.UnsafeL2)
            ? HeadOf(heads.UnsafeL2.Id.Number, heads.UnsafeL2.Timestamp) : null;

    private static (ulong, DateTimeOffset)? HeadOf(ulong number, ulong seconds) =>
        seconds <= RollupConfig.TimeMax ? (number, DateTimeOffset.FromUnixTimeSeconds((long)seconds)) : null;
}
