using System.Collections.Concurrent;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Calls;

/// <summary>Detects and caches which software runs at a node's address. Detection repeats after each failure.</summary>
internal sealed class NodeSoftwareDetector(TimeProvider time)
{
    /// <summary>
    /// op-reth and others accept only client codes from a fixed list. The name sent with the code still identifies OpSync.
    /// </summary>
    private static readonly string[] Codes = ["OS", "LH"];

    /// <summary>Cache lifetime. A node may restart without any call failing.</summary>
    private static readonly TimeSpan CacheDuration = TimeSpan.FromMinutes(10);

    private const int TimesMax = 64;

    private const int AnnouncedMax = 16;
    private const int NameLengthMax = 32;

    private readonly ConcurrentDictionary<(Uri Url, Uri? Rpc, ulong ChainId), (NodeSoftwareInfo Program, long At)> _known = new();

    /// <summary>Returns the node's software, or the reason that the node is unusable.</summary>
    /// <param name="genesis">Genesis block of the chain.</param>
    /// <param name="calls">The node's API.</param>
    public async Task<(NodeSoftwareInfo Program, NodeRpcResponse? Fault)> FindAsync(
        NodeAddress node, BlockId genesis, NodeRpc rpc, NodeCalls calls)
    {
        (Uri, Uri?, ulong) key = (node.Url, node.Rpc, node.ChainId);
        if (_known.TryGetValue(key, out var known) && time.GetElapsedTime(known.At) < CacheDuration) return (known.Program, null);
        (NodeSoftwareInfo software, NodeRpcResponse? fault) = calls is OpNodeCalls opNode
            ? await FindOpNodeAsync(node, genesis, rpc, opNode).ConfigureAwait(false)
            : await FindClientAsync(node, rpc).ConfigureAwait(false);
        if (fault is null) _known[key] = (software, time.GetTimestamp());
        return (software, fault);
    }

    /// <summary>Invalidates the entry after a failure, because different software may run there next.</summary>
    public void Invalidate(NodeAddress node) => _known.TryRemove((node.Url, node.Rpc, node.ChainId), out _);

    /// <summary>
    /// Detects the client implementation. On the Engine API port, many clients report it only through an Engine API method.
    /// </summary>
    public static async Task<NodeSoftwareInfo> DetectClientAsync(NodeRpc rpc)
    {
        (JsonElement version, _) = await rpc.CallAsync("web3_clientVersion", "[]", JsonValueKind.String).ConfigureAwait(false);
        string text = version.Text() ?? "";
        if (ClientName.Parse(text) is { Length: > 0 } clientName)
            return new NodeSoftwareInfo(clientName, ClientName.VersionOf(text));
        foreach (string code in Codes)
        {
            (JsonElement versions, NodeRpcResponse? failure) = await rpc.CallAsync(
                "engine_getClientVersionV1", $$"""[{"code":"{{code}}","name":"OpSync","version":"1","commit":"0x00000000"}]""",
                JsonValueKind.Array).ConfigureAwait(false);
            if (failure is null && versions.GetArrayLength() > 0)
            {
                return new NodeSoftwareInfo(
                    ClientName.Parse(versions[0].Member("name").Text() ?? ""),
                    ClientName.VersionOf(versions[0].Member("version").Text() ?? ""));
            }

            if (failure?.Status != NodeStatusCode.HardforkMismatch) break;   // -32602
        }

        return new NodeSoftwareInfo("");
    }

    private static async Task<(NodeSoftwareInfo Program, NodeRpcResponse? Fault)> FindClientAsync(NodeAddress node, NodeRpc rpc)
    {
        (ulong? id, NodeRpcResponse? failure) = await ChainIdAsync(rpc).ConfigureAwait(false);
        if ((failure ?? Compare(node, id)) is { } fault) return (new NodeSoftwareInfo(""), fault);
        NodeSoftwareInfo software = await DetectClientAsync(rpc).ConfigureAwait(false);
        (JsonElement config, _) = await (node.Rpc is { } url ? rpc.At(url) : rpc).CallAsync(
            "eth_config", "[]").ConfigureAwait(false);
        ulong[] times = [.. new[] { "current", "next", "last" }.Select(k => config.Member(k).Member("activationTime").Number())
            .OfType<ulong>()];
        return (times is [] ? software : software with { ForkTimes = times }, null);
    }

    private static async Task<(NodeSoftwareInfo Program, NodeRpcResponse? Fault)> FindOpNodeAsync(
        NodeAddress node, BlockId genesis, NodeRpc rpc, OpNodeCalls calls)
    {
        (JsonElement config, NodeRpcResponse? failure) = await rpc.CallAsync("optimism_rollupConfig", "[]").ConfigureAwait(false);
        if (await FindFaultAsync(node, genesis, rpc, config, failure).ConfigureAwait(false) is { } fault)
            return (new NodeSoftwareInfo(""), fault);

        (JsonElement version, _) = await rpc.CallAsync("optimism_version", "[]", JsonValueKind.String).ConfigureAwait(false);
        string name = await calls.NameAsync().ConfigureAwait(false);
        ulong[] times = [.. TimesOf(config), .. TimesOf(config.Member("base"))];
        NodeSoftwareInfo software = new(name, ClientName.VersionOf(version.Text() ?? ""), times);
        return (config.Member("base").ValueKind == JsonValueKind.Object
            ? await AddAnnouncedForksAsync(rpc, software).ConfigureAwait(false) : software, null);
    }

    /// <summary>
    /// Adds the hardforks that Base nodes read from an L1 contract. A node that applies them at runtime needs no built-in
    /// schedule. Either kind is ready only if its version meets the requirement on L1.
    /// </summary>
    private static async Task<NodeSoftwareInfo> AddAnnouncedForksAsync(NodeRpc rpc, NodeSoftwareInfo software)
    {
        (JsonElement readiness, NodeRpcResponse? failure) = await rpc.CallAsync("base_upgradeReadiness", "[]")
            .ConfigureAwait(false);
        JsonElement upgrades = readiness.Member("upgrades");
        if (failure is not null || upgrades.ValueKind != JsonValueKind.Array) return software;
        bool isLive = readiness.Member("mode").Text() is "runtime-admin";
        List<PlannedFork> announced = [];
        HashSet<ulong> ready = [.. software.ForkTimes ?? []];

        // The list starts with hardforks from years ago. An out-of-range timestamp means "never".
        var latest = upgrades.EnumerateArray().Select(static u => (Upgrade: u, Time: u.Member("activation_timestamp").Number()))
            .Where(static u => u.Time <= RollupConfig.TimeMax).OrderByDescending(static u => u.Time).Take(AnnouncedMax);
        foreach ((JsonElement upgrade, ulong time) in latest.Select(static u => (u.Upgrade, u.Time!.Value)))
        {
            if (upgrade.Member("upgrade_id").Text() is not { Length: > 0 and <= NameLengthMax } name) continue;
            announced.Add(new PlannedFork(PlainText.Clean($"{char.ToUpperInvariant(name[0])}{name[1..]}", ' '), time));
            JsonValueKind supported = upgrade.Member("supported").ValueKind;
            bool isApplied = isLive && upgrade.Member("malformed").ValueKind != JsonValueKind.True;
            if (supported == JsonValueKind.False) ready.Remove(time);
            else if (supported == JsonValueKind.True && isApplied) ready.Add(time);
        }

        return software with { Announced = [.. announced], ForkTimes = [.. ready] };
    }

    /// <summary>Returns all numeric values, because implementations use different keys for their hardfork times.</summary>
    private static IEnumerable<ulong> TimesOf(JsonElement config) => config.ValueKind != JsonValueKind.Object ? []
        : config.EnumerateObject().Select(static p => p.Value.Number()).OfType<ulong>().Take(TimesMax);

    private static async Task<NodeRpcResponse?> FindFaultAsync(
        NodeAddress node, BlockId genesis, NodeRpc rpc, JsonElement config, NodeRpcResponse? failure)
    {
        if (failure is null)
        {
            if (config.Member("l2_chain_id") is { ValueKind: JsonValueKind.Number } id) return Compare(node, id.Number());

            // kona-node and base-consensus report "base" instead of 8453, so compare the genesis block.
            string? first = config.Member("genesis").Member("l2").Member("hash").Text();
            return first == genesis.Hash.ToString() ? null : new NodeRpcResponse(
                NodeStatusCode.ChainMismatch, $"Node's genesis is not that of chain {node.ChainId}, {genesis.Hash}: "
                    + "correct its URL or its chain.");
        }

        bool isExecution = failure.Status == NodeStatusCode.NoMethod
            && await ChainIdAsync(rpc).ConfigureAwait(false) is (not null, _);
        return !isExecution ? failure : new NodeRpcResponse(
            NodeStatusCode.ChainMismatch,
            "This URL is an execution client, not an op-node. Configure its Engine API (usually port 8551) as engine.");
    }

    private static NodeRpcResponse? Compare(NodeAddress node, ulong? id)
    {
        if (id is null) return new NodeRpcResponse(NodeStatusCode.Failed, "no chain id in the response");
        if (id == node.ChainId) return null;
        return new NodeRpcResponse(
            NodeStatusCode.ChainMismatch, $"Node is on chain {id}, expected {node.ChainId}: correct its URL or its chain.");
    }

    private static async Task<(ulong? Id, NodeRpcResponse? Error)> ChainIdAsync(NodeRpc rpc)
    {
        (JsonElement result, NodeRpcResponse? failure) = await rpc.CallAsync(
            "eth_chainId", "[]", JsonValueKind.String).ConfigureAwait(false);
        return (result.Number(), failure);
    }
}
