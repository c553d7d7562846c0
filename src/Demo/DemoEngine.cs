using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Demo;

/// <summary>A stub execution client. Accepts payloads in order over the Engine API without executing them.</summary>
internal sealed class DemoEngine : IAsyncDisposable
{
    private readonly ulong _chainId;
    private readonly Dictionary<string, ulong> _heights = [];
    private readonly Dictionary<string, string> _hashes = [];   // by height in hex; the demo chain has no reorgs
    private readonly HttpListener _listener = new();
    private readonly Lock _lock = new();
    private readonly Task _serving;
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ulong _targetHeight;
    private string _head = "";

    /// <param name="head">The initial head, as if restored from a snapshot.</param>
    /// <param name="targetHeight">The height at which <see cref="Done"/> completes.</param>
    public DemoEngine(ulong chainId, BlockId head, ulong targetHeight = ulong.MaxValue)
    {
        _chainId = chainId;
        _targetHeight = targetHeight;
        Import(head);
        Url = $"http://127.0.0.1:{FindFreePort()}/";
        _listener.Prefixes.Add(Url);
        _listener.Start();
        _serving = Task.Run(ServeAsync);
    }

    public string Url { get; }

    /// <summary>Completes when a forkchoice update reaches the target height.</summary>
    public Task Done => _done.Task;

    /// <summary>Adds a block and makes it the head, as the client's own op-node would.</summary>
    public void Import(BlockId block)
    {
        lock (_lock) Add(_head = block.Hash.ToString(), block.Number);
    }

    public async ValueTask DisposeAsync()
    {
        _listener.Close();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            HttpListenerContext context = await _listener.GetContextAsync();
            try
            {
                using JsonDocument call = await JsonDocument.ParseAsync(context.Request.InputStream);
                string method = call.RootElement.GetProperty("method").GetString()!;
                string? result;
                lock (_lock) result = Handle(method, call.RootElement.GetProperty("params"));
                string body = result is null
                    ? "\"error\":{\"code\":-32601,\"message\":\"method not found\"}" : $"\"result\":{result}";
                context.Response.Close(Encoding.UTF8.GetBytes($"{{\"jsonrpc\":\"2.0\",\"id\":1,{body}}}"), willBlock: false);
            }
            catch (Exception e) when (e is HttpListenerException or IOException or JsonException)
            {
                // The status table shows this URL, so a browser may open it. Keep serving OpSync.
                context.Response.Abort();
            }
        }
    }

    /// <returns>The JSON result, or null for an unsupported method.</returns>
    private string? Handle(string method, JsonElement parameters)
    {
        switch (method)
        {
            case "eth_chainId": return $"\"0x{_chainId:x}\"";
            case "eth_blockNumber": return $"\"0x{_heights[_head]:x}\"";
            case "eth_syncing": return "false";
            case "web3_clientVersion": return "\"stub/v1.0.0\"";
            case "eth_getBlockByNumber":
                string which = parameters[0].GetString()!;
                string? hash = which == "latest" ? _head : _hashes.GetValueOrDefault(which);
                return hash is null ? "null" : $"{{\"number\":\"0x{_heights[hash]:x}\",\"hash\":\"{hash}\"}}";
            case "engine_forkchoiceUpdatedV3":
                string head = parameters[0].GetProperty("headBlockHash").GetString()!;
                bool isKnown = _heights.TryGetValue(head, out ulong height);
                if (isKnown) _head = head;
                if (isKnown && height >= _targetHeight) _done.TrySetResult();
                return $"{{\"payloadStatus\":{Status(isKnown)}}}";
            case var other when other.StartsWith("engine_newPayload", StringComparison.Ordinal):
                JsonElement payload = parameters[0];
                bool hasParent = _heights.TryGetValue(payload.GetProperty("parentHash").GetString()!, out ulong parent);
                if (hasParent) Add(payload.GetProperty("blockHash").GetString()!, parent + 1);
                return Status(hasParent);
            default: return null;
        }
    }

    private void Add(string hash, ulong height)
    {
        _heights[hash] = height;
        _hashes[$"0x{height:x}"] = hash;
    }

    private static string Status(bool isValid) => $"{{\"status\":\"{(isValid ? "VALID" : "SYNCING")}\"}}";

    private static int FindFreePort()
    {
        using TcpListener probe = new(IPAddress.Loopback, 0);
        probe.Start();
        return ((IPEndPoint)probe.LocalEndpoint).Port;
    }
}
