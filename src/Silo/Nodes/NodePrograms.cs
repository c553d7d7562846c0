using System.Collections.Concurrent;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;

namespace OpSync.Silo.Nodes;

/// <summary>Finds out who answers at the address of a node: once, and again after each failure.</summary>
internal sealed class NodePrograms(TimeProvider time)
{
    /// <summary>op-reth and others know the codes of a list only. The name beside it still says who asks.</summary>
    private static readonly string[] s_codes = ["OS", "LH"];

    /// <summary>What it says of itself is asked again after this time: a restart may be over before anybody notices.</summary>
    private static readonly TimeSpan KnownFor = TimeSpan.FromMinutes(10);

    private const int TimesMax = 64;

    private const int AnnouncedMax = 16, NameLengthMax = 32;

    private readonly ConcurrentDictionary<(Uri Url, Uri? Rpc, ulong ChainId), (NodeProgram Program, long At)> _known = new();

    /// <summary>The program that answers, or why nothing can be done with it.</summary>
    /// <param name="genesis">First block of the chain.</param>
    /// <param name="calls">Its calls.</param>
    public async Task<(NodeProgram Program, NodeAnswer? Fault)> FindAsync(
        NodeAddress node, BlockId genesis, NodeRpc rpc, NodeCalls calls)
    {
        (Uri, Uri?, ulong) key = (node.Url, node.Rpc, node.ChainId);
        if (_known.TryGetValue(key, out var known) && time.GetElapsedTime(known.At) < KnownFor) return (known.Program, null);
        (NodeProgram program, NodeAnswer? fault) = calls is OpNodeCalls opNode
            ? await FindOpNodeAsync(node, genesis, rpc, opNode).ConfigureAwait(false)
            : await FindClientAsync(node, rpc).ConfigureAwait(false);
        if (fault is null) _known[key] = (program, time.GetTimestamp());
        return (program, fault);
    }

    /// <summary>It failed: another one may answer there next.</summary>
    public void Forget(NodeAddress node) => _known.TryRemove((node.Url, node.Rpc, node.ChainId), out _);

    /// <summary>The name of its program; empty if it does not say.</summary>
    public static async Task<string> NameAsync(NodeRpc rpc) => (await ProgramAsync(rpc).ConfigureAwait(false)).Client;

    /// <summary>Its program. At the port of the Engine API many clients tell it by a method of that only.</summary>
    private static async Task<NodeProgram> ProgramAsync(NodeRpc rpc)
    {
        (JsonElement version, _) = await rpc.CallAsync("web3_clientVersion", "[]", JsonValueKind.String).ConfigureAwait(false);
        string text = version.Text() ?? "";
        if (ClientName.Of(text) is { Length: > 0 } told) return new NodeProgram(told, ClientName.VersionOf(text));
        foreach (string code in s_codes)
        {
            (JsonElement versions, NodeAnswer? trouble) = await rpc.CallAsync(
                "engine_getClientVersionV1", $$"""[{"code":"{{code}}","name":"OpSync","version":"1","commit":"0x00000000"}]""",
                JsonValueKind.Array).ConfigureAwait(false);
            if (trouble is null && versions.GetArrayLength() > 0)
            {
                return new NodeProgram(
                    ClientName.Of(versions[0].Member("name").Text() ?? ""),
                    ClientName.VersionOf(versions[0].Member("version").Text() ?? ""));
            }

            if (trouble?.Status != NodeStatusCode.OtherForks) break;   // -32602
        }

        return new NodeProgram("");
    }

    private static async Task<(NodeProgram Program, NodeAnswer? Fault)> FindClientAsync(NodeAddress node, NodeRpc rpc)
    {
        (ulong? id, NodeAnswer? trouble) = await ChainIdAsync(rpc).ConfigureAwait(false);
        if ((trouble ?? Compare(node, id)) is { } fault) return (new NodeProgram(""), fault);
        NodeProgram program = await ProgramAsync(rpc).ConfigureAwait(false);
        (JsonElement config, _) = await (node.Rpc is { } url ? rpc.At(url) : rpc).CallAsync(
            "eth_config", "[]").ConfigureAwait(false);
        ulong[] times = [.. new[] { "current", "next", "last" }.Select(k => config.Member(k).Member("activationTime").Number())
            .OfType<ulong>()];
        return (times is [] ? program : program with { ForkTimes = times }, null);
    }

    private static async Task<(NodeProgram Program, NodeAnswer? Fault)> FindOpNodeAsync(
        NodeAddress node, BlockId genesis, NodeRpc rpc, OpNodeCalls calls)
    {
        (JsonElement config, NodeAnswer? trouble) = await rpc.CallAsync("optimism_rollupConfig", "[]").ConfigureAwait(false);
        if (await FindFaultAsync(node, genesis, rpc, config, trouble).ConfigureAwait(false) is { } fault)
            return (new NodeProgram(""), fault);

        (JsonElement version, _) = await rpc.CallAsync("optimism_version", "[]", JsonValueKind.String).ConfigureAwait(false);
        string name = await calls.NameAsync().ConfigureAwait(false);
        ulong[] times = [.. TimesOf(config), .. TimesOf(config.Member("base"))];
        NodeProgram program = new(name, ClientName.VersionOf(version.Text() ?? ""), times);
        return (config.Member("base").ValueKind == JsonValueKind.Object
            ? await AskAnnouncedAsync(rpc, program).ConfigureAwait(false) : program, null);
    }

    /// <summary>Nodes of Base read coming upgrades from a contract on L1. One that applies them while it runs needs no list of
    /// its own. Either kind is ready only if its version is one that L1 asks for.</summary>
    private static async Task<NodeProgram> AskAnnouncedAsync(NodeRpc rpc, NodeProgram program)
    {
        (JsonElement readiness, NodeAnswer? trouble) = await rpc.CallAsync("base_upgradeReadiness", "[]").ConfigureAwait(false);
        JsonElement upgrades = readiness.Member("upgrades");
        if (trouble is not null || upgrades.ValueKind != JsonValueKind.Array) return program;
        bool isLive = readiness.Member("mode").Text() is "runtime-admin";
        List<PlannedFork> announced = [];
        HashSet<ulong> ready = [.. program.ForkTimes ?? []];

        // The list begins with the upgrades of years ago. A time that is no date means "never".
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

        return program with { Announced = [.. announced], ForkTimes = [.. ready] };
    }

    /// <summary>Programs have a key for each upgrade that they know, under various names.</summary>
    private static IEnumerable<ulong> TimesOf(JsonElement config) => config.ValueKind != JsonValueKind.Object ? []
        : config.EnumerateObject().Select(static p => p.Value.Number()).OfType<ulong>().Take(TimesMax);

    private static async Task<NodeAnswer?> FindFaultAsync(
        NodeAddress node, BlockId genesis, NodeRpc rpc, JsonElement config, NodeAnswer? trouble)
    {
        if (trouble is null)
        {
            if (config.Member("l2_chain_id") is { ValueKind: JsonValueKind.Number } id) return Compare(node, id.Number());

            // kona-node and base-consensus write "base" for 8453. The first block tells them apart as well.
            string? first = config.Member("genesis").Member("l2").Member("hash").Text();
            return first == genesis.Hash.ToString() ? null : new NodeAnswer(
                NodeStatusCode.OtherChain, $"It does not begin with the first block of chain {node.ChainId}, {genesis.Hash}: "
                    + "correct its URL or its chain.");
        }

        bool isExecution = trouble.Status == NodeStatusCode.NoMethod
            && await ChainIdAsync(rpc).ConfigureAwait(false) is (not null, _);
        return !isExecution ? trouble : new NodeAnswer(
            NodeStatusCode.OtherChain,
            "An execution client answers there, and no op-node: name the port of its Engine API, usually 8551, as engine.");
    }

    private static NodeAnswer? Compare(NodeAddress node, ulong? id) =>
        id is null ? new NodeAnswer(NodeStatusCode.Failed, "it does not say which chain it is of")
            : id == node.ChainId ? null : new NodeAnswer(
                NodeStatusCode.OtherChain, $"It is of chain {id} and not of {node.ChainId}: correct its URL or its chain.");

    private static async Task<(ulong? Id, NodeAnswer? Trouble)> ChainIdAsync(NodeRpc rpc)
    {
        (JsonElement result, NodeAnswer? trouble) = await rpc.CallAsync(
            "eth_chainId", "[]", JsonValueKind.String).ConfigureAwait(false);
        return (result.Number(), trouble);
    }
}
