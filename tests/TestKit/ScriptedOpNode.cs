using System.Net;
using System.Text;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Fleet;

namespace OpSync.TestKit;

/// <summary>
/// Serves an <see cref="OpNodeModel"/> over the op-node API, with responses as in tests/Vectors/devnet or as recorded from
/// base-consensus on a testnet.
/// </summary>
public sealed class ScriptedOpNode : IAsyncDisposable
{
    private readonly ChainSpec _chain;
    private readonly OpNodeKind _kind;
    private readonly bool _isOld;
    private readonly HttpListener _listener;
    private readonly Task _serving;
    private readonly Lock _lock = new();

    /// <summary>Starts the server on a free port.</summary>
    /// <param name="chain">The chain.</param>
    /// <param name="isOld">Whether it predates the payload envelope.</param>
    /// <param name="kind">The client implementation.</param>
    internal ScriptedOpNode(ChainSpec chain, bool isOld = false, OpNodeKind kind = OpNodeKind.OpNode)
    {
        (_chain, _isOld, _kind, Model) = (chain, isOld, kind, new OpNodeModel(chain.Genesis, kind));
        Url = new Uri($"http://127.0.0.1:{FreePort.Find()}/");
        _listener = new HttpListener { Prefixes = { Url.ToString() } };
        _listener.Start();
        _serving = Task.Run(ServeAsync);
    }

    public Uri Url { get; }

    internal OpNodeModel Model { get; }

    /// <summary>The chain ID that it reports; null for the number, or the chain name for base-consensus.</summary>
    public string? ChainId { get; set; }

    /// <summary>True if a proxy blocks queries for individual blocks.</summary>
    public bool IsBehindProxy { get; init; }

    /// <summary>Its response to <c>admin_sequencerActive</c>; null if it does not serve that method.</summary>
    public bool? IsSequencing { get; set; }

    /// <summary>Its execution client has pruned the blocks below this height.</summary>
    public ulong Lowest { get; init; }

    /// <summary>The base-consensus report on upcoming hardforks; null for a client that reads none from L1.</summary>
    public string? UpgradeReadiness { get; init; }

    /// <summary>Runs an action on the model while no request is being processed.</summary>
    internal T Do<T>(Func<OpNodeModel, T> act)
    {
        lock (_lock) return act(Model);
    }

    public async ValueTask DisposeAsync()
    {
        _listener.Close();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static string Error(int code, string message) =>
        $"\"error\":{{\"code\":{code},\"message\":{JsonSerializer.Serialize(message)}}}";

    private async Task ServeAsync()
    {
        while (true)
        {
            HttpListenerContext context = await _listener.AcceptAsync();
            using JsonDocument call = await JsonDocument.ParseAsync(context.Request.InputStream);
            string answer;
            lock (_lock) answer = Answer(
                call.RootElement.GetProperty("method").GetString()!, call.RootElement.GetProperty("params"));

            // proxyd also sets the HTTP status.
            if (IsBehindProxy && answer.Contains("-32601", StringComparison.Ordinal)) context.Response.StatusCode = 403;
            context.Response.Close(Encoding.UTF8.GetBytes($"{{\"jsonrpc\":\"2.0\",\"id\":1,{answer}}}"), willBlock: false);
        }
    }

    private string Answer(string method, JsonElement parameters)
    {
        Model.Work();   // process the payloads posted before this call
        bool hasNone = parameters.GetArrayLength() == 0;
        return method switch
        {
            "optimism_rollupConfig" => Config(),
            "optimism_version" when _kind == OpNodeKind.OpNode => "\"result\":\"v1.21.0-8e3b5e6\"",
            "optimism_syncStatus" => Status(),
            "optimism_outputAtBlock" when !IsBehindProxy => Output(parameters[0].GetString()!),
            "base_upgradeReadiness" when UpgradeReadiness is not null => $"\"result\":{UpgradeReadiness}",
            "admin_sequencerActive" when IsSequencing is { } isActive => isActive ? "\"result\":true" : "\"result\":false",
            "admin_postUnsafePayload" when hasNone => Error(-32602, "missing value for required argument 0"),
            "admin_postUnsafePayload" => Take(parameters[0]),
            "admin_resetDerivationPipeline" when Model.Reset() => "\"result\":null",
            _ => Error(-32601, $"the method {method} does not exist/is not available"),
        };
    }

    private string Config()
    {
        string id = ChainId ?? (_kind == OpNodeKind.OpNode ? $"{_chain.ChainId}" : "\"a-name\"");
        string forks = string.Concat(Enum.GetValues<Fork>().Where(f => _chain.Forks[f] is not null).Select(
            f => $"\"{RollupConfig.KeyOf(f)}\":{_chain.Forks[f]},"));
        if (UpgradeReadiness is not null) forks += "\"base\":{\"azul\":1},";
        return $"\"result\":{{{forks}\"l2_chain_id\":{id},"
            + $"\"genesis\":{{\"l2\":{{\"hash\":\"{_chain.Genesis.Hash}\",\"number\":0}}}}}}";
    }

    private string Status()
    {
        string l2 = Block(Model.Head ?? default), safe = Block(Model.HasSafe ? _chain.Genesis : default);
        string l1 = $$"""{"hash":"{{_chain.L1Genesis.Hash}}","number":0,"parentHash":"{{default(Hash32)}}","timestamp":1}""";
        string[] ofL1 = ["current_l1", "current_l1_finalized", "head_l1", "safe_l1", "finalized_l1"];
        string[] ofSafe = ["safe_l2", "finalized_l2", "local_safe_l2"];
        return $"\"result\":{{{string.Join(',', ofL1.Select(n => $"\"{n}\":{l1}").Concat(ofSafe.Select(
            n => $"\"{n}\":{safe}")))},\"unsafe_l2\":{l2}}}";
    }

    private string Block(BlockId block) => $$"""
        {"hash":"{{block.Hash}}","number":{{block.Number}},"parentHash":"{{default(Hash32)}}","timestamp":1,
        "l1origin":{"hash":"{{_chain.L1Genesis.Hash}}","number":0},"sequenceNumber":0}
        """;

    private string Output(string which)
    {
        if (which == "latest" && _kind == OpNodeKind.OpNode)
            return Error(-32602, "invalid argument 0: json: cannot unmarshal hex string without 0x prefix into Go value");
        BlockId? block = which == "latest" ? Model.Executed : Model.At(Convert.ToUInt64(which, 16));
        if (block?.Number < Lowest) return Error(-32000, "could not get payload: pruned history unavailable");
        if (block is { } found) return $"\"result\":{{\"blockRef\":{Block(found)}}}";
        return _kind != OpNodeKind.OpNode ? Error(-32603, "Internal error") : Error(
            -32000, "failed to get L2 block ref with sync status: failed to determine L2BlockRef of height "
                + $"{Convert.ToUInt64(which, 16)}, could not get payload: not found");
    }

    private string Take(JsonElement payload)
    {
        bool isBare = !payload.TryGetProperty("executionPayload", out _);
        if (_isOld && !isBare) return Error(-32602, "missing required field 'parentHash'");
        if (!_isOld && isBare) return Error(-32603, "method handler crashed");
        if (PayloadJson.ReadEnvelope(payload, _chain, out ExecutionPayload read, out _) is { } fault) return Error(-32000, fault);
        Model.Take(new BlockId(read.BlockNumber, read.BlockHash), read.ParentHash);
        return "\"result\":null";
    }
}
