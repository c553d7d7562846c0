using System.Net;
using System.Text;
using System.Text.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Demo;

/// <summary>A stub execution client. Accepts payloads in order over the Engine API without executing them.</summary>
internal sealed class DemoEngine : IAsyncDisposable
{
    private readonly ulong _chainId;
    private readonly Dictionary<string, ulong> _blocks = [];   // height by hash
    private readonly HttpListener _listener = new();
    private readonly Task _serving;
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ulong _targetHeight;
    private string _head;

    /// <param name="head">The initial head, as if restored from a snapshot.</param>
    /// <param name="targetHeight">The height at which <see cref="Done"/> completes.</param>
    public DemoEngine(int port, ulong chainId, BlockId head, ulong targetHeight)
    {
        (_chainId, _head, _targetHeight) = (chainId, head.Hash.ToString(), targetHeight);
        _blocks[_head] = head.Number;
        Url = $"http://127.0.0.1:{port}/";
        _listener.Prefixes.Add(Url);
        _listener.Start();
        _serving = Task.Run(ServeAsync);
    }

    public string Url { get; }

    /// <summary>Completes when a forkchoice update reaches the target height.</summary>
    public Task Done => _done.Task;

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
            using JsonDocument call = await JsonDocument.ParseAsync(context.Request.InputStream);
            string result = Handle(call.RootElement.GetProperty("method").GetString()!, call.RootElement.GetProperty("params"));
            string response = $"{{\"jsonrpc\":\"2.0\",\"id\":1,\"result\":{result}}}";
            context.Response.Close(Encoding.UTF8.GetBytes(response), willBlock: false);
        }
    }

    private string Handle(string method, JsonElement parameters)
    {
        switch (method)
        {
            case "eth_chainId": return $"\"0x{_chainId:x}\"";
            case "eth_getBlockByNumber":
                string which = parameters[0].GetString()!;
                string? hash = which == "latest" ? _head : _blocks.FirstOrDefault(b => $"0x{b.Value:x}" == which).Key;
                return hash is null ? "null" : $"{{\"number\":\"0x{_blocks[hash]:x}\",\"hash\":\"{hash}\"}}";
            case "engine_forkchoiceUpdatedV3":
                string head = parameters[0].GetProperty("headBlockHash").GetString()!;
                bool isKnown = _blocks.TryGetValue(head, out ulong height);
                if (isKnown) _head = head;
                if (isKnown && height >= _targetHeight) _done.TrySetResult();
                return $"{{\"payloadStatus\":{Status(isKnown)}}}";
            case var other when other.StartsWith("engine_newPayload", StringComparison.Ordinal):
                JsonElement payload = parameters[0];
                bool isNext = _blocks.TryGetValue(payload.GetProperty("parentHash").GetString()!, out ulong parent);
                if (isNext) _blocks[payload.GetProperty("blockHash").GetString()!] = parent + 1;
                return Status(isNext);
            default: return "null";
        }
    }

    private static string Status(bool isValid) => $"{{\"status\":\"{(isValid ? "VALID" : "SYNCING")}\"}}";
}
