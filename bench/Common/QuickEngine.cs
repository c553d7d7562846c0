using System.Buffers.Text;
using System.Net;
using System.Net.Sockets;
using System.Text;
using OpSync.Codec.Primitives;

namespace OpSync.Bench;

/// <summary>A low-overhead Engine API stub that returns VALID for every request as soon as its last byte arrives.</summary>
/// <remarks>It only measures OpSync, and models no real client.</remarks>
internal sealed class QuickEngine : IDisposable
{
    private static readonly byte[] LengthName = "Content-Length: "u8.ToArray();

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly ulong _chainId;
    private readonly IReadOnlyDictionary<string, BlockId> _blocks;
    private readonly Lock _lock = new();
    private BlockId _head;
    private BlockId? _safe;
    private BlockId? _finalized;
    private long _calls;

    /// <summary>Starts the server.</summary>
    /// <param name="chainId">The chain ID.</param>
    /// <param name="head">The initial head.</param>
    /// <param name="blocks">All blocks by hash.</param>
    public QuickEngine(ulong chainId, BlockId head, IReadOnlyDictionary<string, BlockId> blocks)
    {
        (_chainId, _head, _blocks) = (chainId, head, blocks);
        _listener.Start();
        _ = ServeAsync();
    }

    public string Url => $"http://{_listener.LocalEndpoint}/";

    /// <summary>Number of calls received.</summary>
    public long Calls => Interlocked.Read(ref _calls);

    /// <summary>Time that it takes to execute a block.</summary>
    public TimeSpan Work { get; init; }

    /// <summary>Payloads get no response until this task completes.</summary>
    public Task Start { get; init; } = Task.CompletedTask;

    /// <summary>True once a payload has arrived.</summary>
    public bool HasPayload { get; private set; }

    public BlockId Head
    {
        get
        {
            lock (_lock) return _head;
        }
    }

    /// <summary>Height of the last finalized block that it was sent, or 0.</summary>
    public ulong Finalized => _finalized?.Number ?? 0;

    /// <summary>Called with the parent hash of each received block.</summary>
    public Action<string> BlockGot { get; set; } = static _ => { };

    /// <summary>Called with the hash of each new head.</summary>
    public Action<string> HeadTold { get; set; } = static _ => { };

    /// <summary>Moves the head as another driver would.</summary>
    public void SetHead(BlockId head)
    {
        lock (_lock) _head = head;
    }

    public void Dispose() => _listener.Dispose();

    private async Task ServeAsync()
    {
        while (true) _ = TalkAsync(await _listener.AcceptSocketAsync());
    }

    private async Task TalkAsync(Socket socket)
    {
        byte[] buffer = new byte[64 << 10];
        using (socket)
        {
            socket.NoDelay = true;
            while (true)
            {
                int filled = 0, end;
                do
                {
                    int read = await socket.ReceiveAsync(buffer.AsMemory(filled));
                    if (read == 0) return;
                    filled += read;
                    end = buffer.AsSpan(0, filled).IndexOf("\r\n\r\n"u8);
                }
                while (end < 0);

                int length = LengthOf(buffer.AsSpan(0, end)), body = end + 4, left = length - (filled - body);
                while (filled < buffer.Length && left > 0 && filled - body < 512)
                {
                    int read = await socket.ReceiveAsync(buffer.AsMemory(filled));
                    (filled, left) = (filled + read, left - read);
                }

                string begin = Encoding.ASCII.GetString(buffer, body, Math.Min(512, filled - body));
                while (left > 0)
                {
                    int read = await socket.ReceiveAsync(buffer.AsMemory(0, Math.Min(buffer.Length, left)));
                    if (read == 0) return;
                    left -= read;
                }

                if (begin.Contains("newPayload", StringComparison.Ordinal)) await ExecuteAsync();
                byte[] answer = Encoding.ASCII.GetBytes($"{{\"jsonrpc\":\"2.0\",\"id\":1,\"result\":{Answer(begin)}}}");
                byte[] head = Encoding.ASCII.GetBytes(
                    $"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: {answer.Length}\r\n\r\n");
                await socket.SendAsync((byte[])[.. head, .. answer]);
            }
        }
    }

    private async Task ExecuteAsync()
    {
        HasPayload = true;
        await Start;
        if (Work > TimeSpan.Zero) await Task.Delay(Work);
    }

    private static int LengthOf(ReadOnlySpan<byte> headers)
    {
        int at = headers.IndexOf(LengthName) + LengthName.Length;
        return Utf8Parser.TryParse(headers[at..], out int length, out _) ? length : 0;
    }

    private string Answer(string call)
    {
        Interlocked.Increment(ref _calls);
        if (call.Contains("newPayload", StringComparison.Ordinal))
        {
            BlockGot(HashAfter(call, "\"parentHash\":\""));
            return "{\"status\":\"VALID\"}";
        }

        if (call.Contains("chainId", StringComparison.Ordinal)) return $"\"0x{_chainId:x}\"";
        if (call.Contains("getBlock", StringComparison.Ordinal))
        {
            return FindBlock(call) is { } block ? $"{{\"number\":\"0x{block.Number:x}\",\"hash\":\"{block.Hash}\"}}" : "null";
        }

        if (!call.Contains("forkchoice", StringComparison.Ordinal)) return "false";
        string head = HashAfter(call, "headBlockHash\":\"");
        SetHead(_blocks[head]);
        _safe = FindTag(call, "safeBlockHash\":\"") ?? _safe;
        _finalized = FindTag(call, "finalizedBlockHash\":\"") ?? _finalized;
        HeadTold(head);
        return "{\"payloadStatus\":{\"status\":\"VALID\"}}";
    }

    private BlockId? FindBlock(string call)
    {
        if (call.Contains(",true]", StringComparison.Ordinal)) return null;   // it has no transactions to serve
        if (call.Contains("\"safe\"", StringComparison.Ordinal)) return _safe;
        if (call.Contains("\"finalized\"", StringComparison.Ordinal)) return _finalized;
        if (call.Contains("\"latest\"", StringComparison.Ordinal)) return Head;
        return _blocks.Values.Cast<BlockId?>().FirstOrDefault(
            b => b!.Value.Number <= Head.Number && call.Contains($"\"0x{b.Value.Number:x}\"", StringComparison.Ordinal));
    }

    private BlockId? FindTag(string call, string name) =>
        call.Contains(name, StringComparison.Ordinal) && _blocks.TryGetValue(HashAfter(call, name), out BlockId block)
            ? block : null;

    private static string HashAfter(string call, string name) =>
        call.Substring(call.IndexOf(name, StringComparison.Ordinal) + name.Length, 66);
}
