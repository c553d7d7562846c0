using System.Buffers;
using System.Collections.Specialized;
using System.Globalization;
using System.IO.Compression;
using System.Net;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json;

namespace OpSync.TestKit;

/// <summary>An execution client as far as it gives blocks, over HTTP and WebSockets. It can be told to behave badly.</summary>
public sealed class RpcEndpoint : IAsyncDisposable
{
    private readonly ulong _chainId;
    private readonly Func<string, byte[]?> _block;
    private readonly HttpListener _listener;
    private readonly Task _serving;
    private int _calls;
    private int _requests;
    private int _refused;

    /// <summary>Starts it on a free port.</summary>
    /// <param name="chainId">The chain that it says it is of.</param>
    /// <param name="block">Gives a block as JSON, by number in hex or by hash; null for none.</param>
    public RpcEndpoint(ulong chainId, Func<string, byte[]?> block)
    {
        (_chainId, _block) = (chainId, block);
        int port = FreePort.Find();
        Url = new Uri($"http://127.0.0.1:{port}/");
        _listener = new HttpListener { Prefixes = { Url.ToString() } };
        _listener.Start();
        _serving = Task.Run(ServeAsync);
    }

    public Uri Url { get; }

    /// <summary>The same over a WebSocket.</summary>
    public Uri SocketUrl => new(Url.ToString().Replace("http:", "ws:", StringComparison.Ordinal));

    /// <summary>Calls for blocks, each of a batch by itself.</summary>
    public int Calls => _calls;

    /// <summary>Requests, a batch as one.</summary>
    public int Requests => _requests;

    /// <summary>Most calls in a batch. A larger one is refused as a whole.</summary>
    public int BatchMax { get; init; } = int.MaxValue;

    /// <summary>Refuses a request before it is looked at: status, body, and seconds to wait. Gets the number of the
    /// request.</summary>
    public Func<int, (int Status, string Body, int? RetryAfter)?> Refusal { get; set; } = static _ => null;

    /// <summary>What it grants, and how it refuses the rest; null for all.</summary>
    public ProviderPlan? Plan { get; init; }

    /// <summary>Calls that the plan refused.</summary>
    public int Refused => _refused;

    /// <summary>Answers a method in its own way: <c>"result":...</c> or <c>"error":...</c>; null for the usual one.</summary>
    public Func<string, string?> Method { get; set; } = static _ => null;

    /// <summary>Gives the receipts of a block as JSON, by its hash; null for none.</summary>
    public Func<string, byte[]?> Receipts { get; set; } = static _ => null;

    /// <summary>Gives the receipt of a transaction as JSON, by its hash; null for none.</summary>
    public Func<string, byte[]?> Receipt { get; set; } = static _ => null;

    /// <summary>Gives a transaction as JSON, by its hash; null for none.</summary>
    public Func<string, byte[]?> Transaction { get; set; } = static _ => null;

    /// <summary>Methods that a proxyd before it passes on; null if there is none.</summary>
    public IReadOnlyCollection<string>? Listed { get; init; }

    /// <summary>Gives ids back as text, whatever they were.</summary>
    public bool IdsAsText { get; init; }

    /// <summary>Packs answers with gzip, whether that was asked for or not.</summary>
    public bool Packs { get; init; }

    /// <summary>Sends every request on to another address.</summary>
    public Uri? MovedTo { get; init; }

    /// <summary>The headers of the last request.</summary>
    public NameValueCollection Headers { get; private set; } = [];

    /// <summary>Awaited before each answer.</summary>
    public Func<Task> Delay { get; init; } = static () => Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        _listener.Close();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ServeAsync()
    {
        while (true) _ = AnswerAsync(await _listener.GetContextAsync());
    }

    private async Task AnswerAsync(HttpListenerContext context)
    {
        try
        {
            Headers = context.Request.Headers;
            if (MovedTo is { } other)
            {
                context.Response.Redirect(other.ToString());
                context.Response.Close();
                return;
            }

            if (context.Request.IsWebSocketRequest)
            {
                await TalkAsync((await context.AcceptWebSocketAsync(null)).WebSocket);
                return;
            }

            using JsonDocument request = await JsonDocument.ParseAsync(context.Request.InputStream);
            (int status, ReadOnlyMemory<byte> body, int? retryAfter) = await AnswerAsync(request.RootElement);
            context.Response.StatusCode = status;
            if (retryAfter is { } seconds)
                context.Response.Headers["Retry-After"] = seconds.ToString(CultureInfo.InvariantCulture);
            if (Packs)
            {
                context.Response.Headers["Content-Encoding"] = "gzip";
                body = Pack(body);
            }

            context.Response.ContentLength64 = body.Length;
            await context.Response.OutputStream.WriteAsync(body);
            context.Response.Close();
        }
        catch (Exception e) when (e is HttpListenerException or ObjectDisposedException or WebSocketException or JsonException)
        {
            // The client has gone.
        }
    }

    private async Task TalkAsync(WebSocket socket)
    {
        while (true)
        {
            await using Stream message = WebSocketStream.CreateReadableMessageStream(socket);
            using JsonDocument request = await JsonDocument.ParseAsync(message);
            (_, ReadOnlyMemory<byte> body, _) = await AnswerAsync(request.RootElement);
            await socket.SendAsync(body, WebSocketMessageType.Text, true, CancellationToken.None);
        }
    }

    private async Task<(int Status, ReadOnlyMemory<byte> Body, int? RetryAfter)> AnswerAsync(JsonElement request)
    {
        if (Refusal(Interlocked.Increment(ref _requests)) is { } refusal)
            return (refusal.Status, Encoding.UTF8.GetBytes(refusal.Body), refusal.RetryAfter);
        await Delay();
        bool isBatch = request.ValueKind == JsonValueKind.Array;
        if (!isBatch && Listed?.Contains(request.GetProperty("method").GetString()) == false)
        {
            return (
                403, """{"jsonrpc":"2.0","error":{"code":-32601,"message":"rpc method is not whitelisted"},"id":1}"""u8.ToArray(),
                null);
        }

        JsonElement[] calls = isBatch ? [.. request.EnumerateArray()] : [request];
        bool[] granted = Plan?.Take([.. calls.Select(static c => c.GetProperty("method").GetString()!)]) ?? [];
        Interlocked.Add(ref _refused, granted.Count(static g => !g));
        if (Plan is { Refusal: PlanRefusal.WholeRequest } && !granted[0])
            return (429, """{"jsonrpc":"2.0","error":{"code":429,"message":"Too Many Requests"}}"""u8.ToArray(), null);
        ArrayBufferWriter<byte> body = new();
        if (!isBatch)
        {
            Call(request, body, granted is [] or [true]);
        }
        else if (calls.Length > BatchMax)
        {
            body.Write("""{"jsonrpc":"2.0","id":null,"error":{"code":-32600,"message":"batch too large"}}"""u8);
        }
        else
        {
            string separator = "[";
            for (int i = calls.Length - 1; i >= 0; i--)   // any order is allowed
            {
                Write(body, separator);
                Call(calls[i], body, granted.Length == 0 || granted[i]);
                separator = ",";
            }

            Write(body, "]");
        }

        return (200, body.WrittenMemory, null);
    }

    private void Call(JsonElement call, ArrayBufferWriter<byte> body, bool isGranted)
    {
        string id = call.GetProperty("id").GetRawText();
        Write(body, $$"""{"jsonrpc":"2.0","id":{{(IdsAsText ? $"\"{id}\"" : id)}},""");
        if (!isGranted)
        {
            body.Write("""
                "error":{"code":-32007,"message":"request limit reached - reduce calls per second or upgrade your account"}}
                """u8);
            return;
        }

        string method = call.GetProperty("method").GetString()!;
        if (Method(method) is { } own)
        {
            Write(body, own + "}");
            return;
        }

        body.Write("\"result\":"u8);
        body.Write(method switch
        {
            "eth_chainId" => Encoding.ASCII.GetBytes($"\"0x{_chainId:x}\""),
            "web3_clientVersion" => "\"scripted/v1\""u8,
            "eth_getBlockReceipts" => Receipts(call.GetProperty("params")[0].GetString()!) ?? "null"u8,
            "eth_getTransactionReceipt" => Receipt(call.GetProperty("params")[0].GetString()!) ?? "null"u8,
            "eth_getTransactionByHash" => Transaction(call.GetProperty("params")[0].GetString()!) ?? "null"u8,
            _ => Block(call.GetProperty("params")[0].GetString()!),
        });
        Write(body, "}");
    }

    private ReadOnlySpan<byte> Block(string which)
    {
        Interlocked.Increment(ref _calls);
        return _block(which) ?? "null"u8;
    }

    private static byte[] Pack(ReadOnlyMemory<byte> body)
    {
        using MemoryStream packed = new();
        using (GZipStream gzip = new(packed, CompressionLevel.Fastest)) gzip.Write(body.Span);
        return packed.ToArray();
    }

    private static void Write(ArrayBufferWriter<byte> body, string text) => body.Write(Encoding.UTF8.GetBytes(text));
}
