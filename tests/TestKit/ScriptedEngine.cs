using System.Collections.Concurrent;
using System.Net;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.SimulationKit.Fleet;

namespace OpSync.TestKit;

/// <summary>
/// Serves a <see cref="ClientModel"/> over the Engine API. Validates JWTs, method versions and each payload's hash.
/// Like a real Engine port, it also serves the blocks and receipts that the client has.
/// </summary>
/// <remarks>
/// The responses to queries follow tests/Vectors/devnet. Those of Nethermind and of <c>eth_syncing</c> are unverified.
/// </remarks>
public sealed class ScriptedEngine : IAsyncDisposable
{
    private readonly ChainSpec _chain;
    private readonly ulong _chainId;
    private readonly HttpListener _listener;
    private readonly ClientBlocks _blocks;
    private Task _serving;
    private int _indexed;
    private readonly Lock _lock;
    private readonly CancellationTokenSource _end = new();

    /// <summary>Starts the server.</summary>
    /// <param name="chain">The chain.</param>
    /// <param name="chainId">The chain ID that it reports; defaults to the chain's.</param>
    /// <param name="kind">The client implementation.</param>
    /// <param name="endPoint">The listen address; defaults to a free port.</param>
    internal ScriptedEngine(
        ChainSpec chain, ulong? chainId = null, ClientKind kind = ClientKind.Geth, IPEndPoint? endPoint = null)
        : this(chain, chainId, new ClientModel(chain.Genesis, kind), new ClientBlocks(chain), new Lock(), endPoint)
    {
    }

    private ScriptedEngine(
        ChainSpec chain, ulong? chainId, ClientModel model, ClientBlocks blocks, Lock gate, IPEndPoint? endPoint)
    {
        (_chain, _chainId) = (chain, chainId ?? chain.ChainId);
        _blocks = blocks;
        _lock = gate;
        Model = model;
        Url = new Uri($"http://{endPoint ?? new IPEndPoint(IPAddress.Loopback, FreePort.Find())}/");
        string prefix = IPAddress.Any.Equals(endPoint?.Address) ? $"http://+:{Url.Port}/" : Url.ToString();
        _listener = new HttpListener { Prefixes = { prefix } };
        _listener.Start();
        _serving = Task.Run(ServeAsync);
    }

    public Uri Url { get; }

    internal ClientModel Model { get; }

    public byte[] JwtSecret { get; } = new byte[32];

    /// <summary>Calls that came over WebSockets.</summary>
    public int Sockets { get; private set; }

    /// <summary>Number of payloads and forkchoice updates received.</summary>
    public int Orders { get; private set; }

    /// <summary>Number of requests for a block with its transactions, by height. Includes blocks that it lacks.</summary>
    public ConcurrentDictionary<ulong, int> BlockReads { get; } = new();

    /// <summary>Number of calls, by method.</summary>
    public ConcurrentDictionary<string, int> Calls { get; } = new();

    /// <summary>True to act as the regular RPC port, which needs no token and reports upcoming hardforks.</summary>
    public bool IsOrdinary { get; init; }

    /// <summary>True to hang on every new payload while responding to all other calls.</summary>
    public bool IsStuck { get; set; }

    /// <summary>Payloads are executed only once this task has completed.</summary>
    public Task Start { get; init; } = Task.CompletedTask;

    /// <summary>True once a call hangs because of <see cref="IsStuck"/>.</summary>
    public bool HasStuckCall { get; private set; }

    /// <summary>Runs before each read of the latest block, so another driver is never late, however slow the machine.</summary>
    internal Action<ClientModel>? OtherDriver { get; set; }

    /// <summary>
    /// True while it has all blocks but still indexes transactions (op-geth) or downloads history (Nethermind).
    /// </summary>
    public bool IsBackfilling { get; init; }

    private bool IsNethermind => Model.Name == nameof(ClientKind.Nethermind);

    /// <summary>Whether the server accepts connections.</summary>
    public bool IsUp
    {
        get => _listener.IsListening;
        set
        {
            if (value)
            {
                _listener.Start();
                _serving = Task.Run(ServeAsync);
            }
            else
            {
                _listener.StopAndReleasePort(IPEndPoint.Parse(Url.Authority));
            }
        }
    }

    /// <summary>The node's latest block.</summary>
    public ulong Head
    {
        get
        {
            lock (_lock) return Model.Head.Number;
        }
    }

    /// <summary>Starts this client's regular RPC port. The caller disposes it.</summary>
    public ScriptedEngine OpenRpcPort(IPEndPoint? endPoint = null) =>
        new(_chain, _chainId, Model, _blocks, _lock, endPoint) { IsOrdinary = true };

    /// <summary>Runs an action on the model while no request is being processed.</summary>
    internal void Do(Action<ClientModel> act)
    {
        lock (_lock) act(Model);
    }

    /// <summary>Executes a payload and makes it the head, as the client's own op-node would.</summary>
    public void Import(byte[] ssz, PayloadVersion version)
    {
        ExecutionPayloadView payload = ClientBlocks.Read(ssz, version);
        BlockId block = new(payload.BlockNumber, payload.BlockHash);
        lock (_lock)
        {
            _blocks.Add(block.Hash, ssz, version);
            Model.NewPayload(block, payload.ParentHash);
            Model.Choose(block, null, null);
        }
    }

    /// <summary>Imports the blocks of <see cref="DevnetChain"/> from the head up to a height.</summary>
    public void ImportDevnet(ulong last)
    {
        PayloadResponseReader reader = new(_chain);
        foreach ((ulong number, byte[] response) in DevnetChain.Responses().Take((int)last).Skip((int)Head))
        {
            reader.Read(response, number, out BlockInfo block);
            Import(reader.Ssz.ToArray(), block.Version);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        _listener.Close();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ServeAsync()
    {
        while (true) _ = AnswerAsync(await _listener.AcceptAsync());
    }

    private async Task AnswerAsync(HttpListenerContext context)
    {
        try
        {
            string token = context.Request.Headers["Authorization"] ?? "";
            bool mayEnter = IsOrdinary || token.StartsWith("Bearer ", StringComparison.Ordinal)
                && JsonWebToken.IsValid(token[7..], new JwtSecret(JwtSecret), TimeProvider.System.GetUtcNow());
            if (!mayEnter)
            {
                context.Response.StatusCode = 401;
                context.Response.Close("signature is invalid\n"u8.ToArray(), willBlock: false);
            }
            else if (context.Request.IsWebSocketRequest)
            {
                using WebSocket socket = (await context.AcceptWebSocketAsync(null)).WebSocket;
                while (socket.State == WebSocketState.Open)
                {
                    await using Stream message = WebSocketStream.CreateReadableMessageStream(socket);
                    await socket.SendAsync(
                        await AnswerAsync(message), WebSocketMessageType.Text, endOfMessage: true, CancellationToken.None);
                    Sockets++;
                }
            }
            else
            {
                context.Response.Close(await AnswerAsync(context.Request.InputStream), willBlock: false);
            }
        }
        catch (Exception e) when (e is HttpListenerException or ObjectDisposedException or JsonException or WebSocketException
            or OperationCanceledException)
        {
            // The caller disconnected.
        }
    }

    private async Task<byte[]> AnswerAsync(Stream body)
    {
        using JsonDocument call = await JsonDocument.ParseAsync(body);
        if (call.RootElement.ValueKind == JsonValueKind.Array)
        {
            lock (_lock) return Encoding.UTF8.GetBytes($"[{string.Join(',', call.RootElement.EnumerateArray().Select(Answer))}]");
        }

        string method = call.RootElement.GetProperty("method").GetString()!;
        if ((IsStuck || !Start.IsCompleted) && method.StartsWith("engine_newPayload", StringComparison.Ordinal))
        {
            HasStuckCall = true;
            await (IsStuck ? Task.Delay(Timeout.Infinite, _end.Token) : Start.WaitAsync(_end.Token));
        }

        lock (_lock) return Encoding.UTF8.GetBytes(Answer(call.RootElement));
    }

    private string Answer(JsonElement call)
    {
        JsonElement parameters = call.GetProperty("params");
        string method = call.GetProperty("method").GetString()!;
        Calls[method] = Calls.GetValueOrDefault(method) + 1;
        string answer = method switch
        {
            "eth_chainId" => Result($"\"0x{_chainId:x}\""),
            "eth_blockNumber" => Result($"\"0x{Model.Head.Number:x}\""),
            "eth_config" when IsOrdinary => Result($$"""
                {"current":{"activationTime":0},"next":{"activationTime":{{_chain.Forks[Fork.Lagoon]}}},"last":null}
                """),
            "eth_syncing" => Result(Syncing()),
            "engine_getClientVersionV1" => Name(parameters[0].GetProperty("code").GetString()!),
            "eth_getBlockByNumber" or "eth_getBlockByHash" => Block(parameters[0].GetString()!, parameters[1].GetBoolean()),
            "eth_getTransactionByBlockHashAndIndex" when IsOrdinary =>
                Transaction(parameters[0].GetString()!, Convert.ToInt32(parameters[1].GetString(), 16)),
            "eth_getBlockReceipts" => Receipts(parameters[0].GetString()!),
            "engine_forkchoiceUpdatedV3" => Choose(parameters[0]),
            _ when method.StartsWith("engine_newPayloadV", StringComparison.Ordinal) => Take(method, parameters),
            "eth_config" when Model.Name == nameof(ClientKind.Geth) => Error(-32603, "method handler crashed"),
            _ when Model.Name == "reth" => Error(-32601, "Method not found"),
            _ => Error(-32601, $"the method {method} does not exist/is not available"),
        };
        return $"{{\"jsonrpc\":\"2.0\",\"id\":{call.GetProperty("id").GetRawText()},{answer}}}";
    }

    private string Syncing()
    {
        if (Model.Progress is { } stage) return $"{{\"stages\":\"{stage}\"}}";
        if (!IsBackfilling) return "false";
        string head = $"0x{Model.Head.Number:x}";
        return IsNethermind
            ? $$"""{"startingBlock":"0x0","currentBlock":"{{head}}","highestBlock":"{{head}}"}"""
            : $$"""{"currentBlock":"{{head}}","highestBlock":"0x0","txIndexFinishedBlocks":"0x{{++_indexed:x}}"}""";
    }

    /// <summary>op-reth and other clients accept only known client codes.</summary>
    private string Name(string code) =>
        code is "BU" or "EJ" or "EG" or "GE" or "GR" or "LH" or "LS" or "NM" or "NB" or "PM" or "TE" or "TK" or "RH"
        ? Result($"[{{\"code\":\"GE\",\"name\":\"{Model.Name}\"}}]") : Error(-32602, "Invalid params");

    private string Block(string which, bool isFull)
    {
        if (which == "latest") OtherDriver?.Invoke(Model);
        BlockId? block = Find(which);
        bool isTag = !which.StartsWith("0x", StringComparison.Ordinal);
        ulong? number = isTag || Hash32.TryParse(which, out _) ? block?.Number : Convert.ToUInt64(which, 16);
        if (number is { } height)
        {
            if (isFull) BlockReads[height] = BlockReads.GetValueOrDefault(height) + 1;
            if (!Model.Tells(height)) return Error(4444, "pruned history unavailable");
        }

        if (block is { } found) return Result(_blocks.WriteBlock(found, Model.Find(found.Hash)?.Parent ?? default, isFull));
        return IsNethermind || !isTag ? Result("null") : Error(-32000, $"{which} block not found");
    }

    private string Transaction(string hash, int index)
    {
        JsonElement block = JsonElement.Parse(Find(hash) is { } id ? _blocks.WriteBlock(id, default, isFull: true) : "null");
        return Result(
            block.Member("transactions").Items().Select(static t => t.GetRawText()).ElementAtOrDefault(index) ?? "null");
    }

    private string Receipts(string which) => Result(Find(which) is { } block ? _blocks.WriteReceipts(block) : "null");

    private BlockId? Find(string which) => which switch
    {
        "latest" => Model.Head,
        "safe" => Model.Safe,
        "finalized" => Model.Finalized,
        _ when Hash32.TryParse(which, out Hash32 hash) => Model.Find(hash)?.Id,
        _ => Model.At(Convert.ToUInt64(which, 16)),
    };

    private string Take(string method, JsonElement parameters)
    {
        Orders++;
        JsonElement payload = parameters[0];
        PayloadVersion version = _chain.VersionAt(Convert.ToUInt64(payload.GetProperty("timestamp").GetString(), 16));
        string expected = version switch { PayloadVersion.V4 => "V4", PayloadVersion.V3 => "V3", _ => "V2" };
        if (!method.EndsWith(expected, StringComparison.Ordinal)) return Error(-38005, "Unsupported fork");
        string root = version.HasEnvelope() ? $",\"parentBeaconBlockRoot\":{parameters[2].GetRawText()}" : "";
        using JsonDocument envelope = JsonDocument.Parse($"{{\"executionPayload\":{payload.GetRawText()}{root}}}");
        if (PayloadJson.ReadEnvelope(envelope.RootElement, _chain, out ExecutionPayload read, out _) is { } fault)
        {
            return Result(Status(new NodeRpcResponse(NodeStatusCode.Invalid, fault)));
        }

        _blocks.Add(read.BlockHash, read.ToSsz(version), version);
        NodeRpcResponse response = Model.NewPayload(new BlockId(read.BlockNumber, read.BlockHash), read.ParentHash);
        return response.Status == NodeStatusCode.Failed ? ServerError(response.Text) : Result(Status(response));
    }

    private string Choose(JsonElement heads)
    {
        BlockId? Of(string name)
        {
            Hash32 hash = Hash32.Parse(heads.GetProperty(name).GetString()!);
            return hash == default ? null : Model.Find(hash)?.Id ?? new BlockId(ulong.MaxValue, hash);
        }

        Orders++;
        NodeRpcResponse answer = Model.Choose(Of("headBlockHash")!.Value, Of("safeBlockHash"), Of("finalizedBlockHash"));
        return answer.Status == NodeStatusCode.BadHeads
            ? Error(-38002, answer.Text) : Result($"{{\"payloadStatus\":{Status(answer)},\"payloadId\":null}}");
    }

    private static string Status(NodeRpcResponse answer) =>
        $"{{\"status\":\"{answer.Status.ToString().ToUpperInvariant()}\",\"latestValidHash\":null,"
        + $"\"validationError\":{(answer.Text.Length == 0 ? "null" : JsonSerializer.Serialize(answer.Text))}}}";

    private static string Result(string json) => $"\"result\":{json}";

    /// <summary>reth's <c>EngineApiError</c> has the cause of an internal error only in its data.</summary>
    private static string ServerError(string cause) =>
        "\"error\":" + JsonSerializer.Serialize(new { code = -32603, message = "Server error", data = new { err = cause } });

    private static string Error(int code, string message) =>
        $"\"error\":{{\"code\":{code},\"message\":{JsonSerializer.Serialize(message)}}}";
}
