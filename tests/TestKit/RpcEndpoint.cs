using System.Buffers;
using System.Collections.Specialized;
using System.Globalization;
using System.IO.Compression;
using System.Net;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json;

namespace OpSync.TestKit;

/// <summary>A fake execution client that serves blocks over HTTP and WebSockets, with configurable misbehavior.</summary>
public sealed class RpcEndpoint : IAsyncDisposable
{
    private readonly ulong _chainId;
    private readonly Func<string, byte[]?> _block;
    private readonly HttpListener _listener;
    private readonly Task _serving;
    private readonly TaskCompletionSource<WebSocket> _subscriber = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _calls;
    private int _requests;
    private int _refused;
    private long _bytesSent;

    /// <summary>Starts the server on a free port.</summary>
    /// <param name="chainId">The chain ID that it reports.</param>
    /// <param name="block">Returns a block as JSON by hex number or hash, or null.</param>
    /// <param name="address">The listen address; defaults to loopback.</param>
    public RpcEndpoint(ulong chainId, Func<string, byte[]?> block, IPAddress? address = null)
    {
        (_chainId, _block) = (chainId, block);
        int port = FreePort.Find();
        Url = new Uri($"http://{address ?? IPAddress.Loopback}:{port}/");
        _listener = new HttpListener { Prefixes = { Url.ToString() } };
        _listener.Start();
        _serving = Task.Run(ServeAsync);
    }

    public Uri Url { get; }

    /// <summary>The WebSocket URL.</summary>
    public Uri SocketUrl => new(Url.ToString().Replace("http:", "ws:", StringComparison.Ordinal));

    /// <summary>Number of block calls, counting each call in a batch.</summary>
    public int Calls => _calls;

    /// <summary>Number of requests, counting a batch as one.</summary>
    public int Requests => _requests;

    /// <summary>Bytes of all HTTP response bodies, after compression.</summary>
    public long BytesSent => Interlocked.Read(ref _bytesSent);

    /// <summary>Maximum number of calls in a batch. A larger batch is rejected as a whole.</summary>
    public int BatchMax { get; init; } = int.MaxValue;

    /// <summary>
    /// Given the request's sequence number, optionally rejects it unprocessed with a status, body and Retry-After seconds.
    /// </summary>
    public Func<int, (int Status, string Body, int? RetryAfter)?> Refusal { get; set; } = static _ => null;

    /// <summary>Observes the body of each request, including refused ones.</summary>
    public Action<JsonElement>? OnRequest { get; init; }

    /// <summary>The rate limit; null for none.</summary>
    public ProviderPlan? Plan { get; init; }

    /// <summary>Number of calls rejected by the rate limit.</summary>
    public int Refused => _refused;

    /// <summary>Overrides a method's response with <c>"result":...</c> or <c>"error":...</c>. Null selects the default.</summary>
    public Func<string, string?> Method { get; set; } = static _ => null;

    /// <summary>The height that <c>eth_blockNumber</c> returns. A client reports 0 until its first sync has completed.</summary>
    public ulong Head { get; set; }

    /// <summary>Returns a block's receipts as JSON by block hash, or null.</summary>
    public Func<string, byte[]?> Receipts { get; set; } = static _ => null;

    /// <summary>Returns a block with only the hashes of its transactions; null to return full blocks to such calls.</summary>
    public Func<string, byte[]?>? Header { get; init; }

    /// <summary>Returns a receipt as JSON by transaction hash, or null.</summary>
    public Func<string, byte[]?> Receipt { get; set; } = static _ => null;

    /// <summary>Returns a transaction as JSON by hash, or null.</summary>
    public Func<string, byte[]?> Transaction { get; set; } = static _ => null;

    /// <summary>
    /// Returns the JSON result of <c>debug_getRawBlock</c> by hex number or hash, or null for an unknown block. If it is not set,
    /// the method does not exist, as in clients without the <c>debug</c> namespace.
    /// </summary>
    public Func<string, byte[]?>? RawBlock { get; set; }

    /// <summary>The same for <c>debug_getRawReceipts</c>.</summary>
    public Func<string, byte[]?>? RawReceipts { get; set; }

    /// <summary>Methods that a simulated proxyd allows; null for no proxy.</summary>
    public IReadOnlyCollection<string>? Listed { get; init; }

    /// <summary>Returns request IDs as strings, regardless of their type.</summary>
    public bool IdsAsText { get; init; }

    /// <summary>Compresses responses with gzip, even if not requested.</summary>
    public bool Packs { get; init; }

    /// <summary>Compresses responses if the request accepts gzip, at the default level, as execution clients do.</summary>
    public bool OffersGzip { get; init; }

    /// <summary>Redirects every request to this address.</summary>
    public Uri? MovedTo { get; init; }

    /// <summary>The headers of the last request.</summary>
    public NameValueCollection Headers { get; private set; } = [];

    /// <summary>Awaited before each response.</summary>
    public Func<Task> Delay { get; init; } = static () => Task.CompletedTask;

    /// <summary>Waits for the first <c>newHeads</c> subscription, and announces a block to it.</summary>
    public async Task AnnounceAsync(ulong number)
    {
        WebSocket socket = await _subscriber.Task.WaitAsync(TestTime.Max);
        ReadOnlyMemory<byte> message = JsonSerializer.SerializeToUtf8Bytes(new
        {
            jsonrpc = "2.0",
            method = "eth_subscription",
            @params = new { subscription = "0x1", result = new { number = $"0x{number:x}" } },
        });
        await socket.SendAsync(message, WebSocketMessageType.Text, true, CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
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

            if (context.Request.HttpMethod == "GET")
            {
                context.Response.StatusCode = (int)HttpStatusCode.MethodNotAllowed;
                context.Response.Close();
                return;
            }

            using JsonDocument request = await JsonDocument.ParseAsync(context.Request.InputStream);
            (int status, ReadOnlyMemory<byte> body, int? retryAfter) = await AnswerAsync(request.RootElement);
            context.Response.StatusCode = status;
            if (retryAfter is { } seconds)
                context.Response.Headers["Retry-After"] = seconds.ToString(CultureInfo.InvariantCulture);
            if (Packs || (OffersGzip && context.Request.Headers["Accept-Encoding"]?.Contains("gzip") == true))
            {
                context.Response.Headers["Content-Encoding"] = "gzip";
                body = Pack(body, OffersGzip ? CompressionLevel.Optimal : CompressionLevel.Fastest);
            }

            Interlocked.Add(ref _bytesSent, body.Length);
            context.Response.ContentLength64 = body.Length;
            await context.Response.OutputStream.WriteAsync(body);
            context.Response.Close();
        }
        catch (Exception e) when (e is HttpListenerException or ObjectDisposedException or WebSocketException or JsonException)
        {
            // The client disconnected.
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
            if (request.RootElement.GetRawText().Contains("newHeads", StringComparison.Ordinal)) _subscriber.TrySetResult(socket);
        }
    }

    private async Task<(int Status, ReadOnlyMemory<byte> Body, int? RetryAfter)> AnswerAsync(JsonElement request)
    {
        OnRequest?.Invoke(request);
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

        if (method is "debug_getRawBlock" or "debug_getRawReceipts")
        {
            CallRaw(method, call.GetProperty("params")[0].GetString()!, body);
            return;
        }

        body.Write("\"result\":"u8);
        body.Write(method switch
        {
            "eth_chainId" => Encoding.ASCII.GetBytes($"\"0x{_chainId:x}\""),
            "eth_blockNumber" => Encoding.ASCII.GetBytes($"\"0x{Head:x}\""),
            "eth_subscribe" => "\"0x1\""u8,
            "web3_clientVersion" => "\"scripted/v1\""u8,
            "eth_getBlockReceipts" => Receipts(call.GetProperty("params")[0].GetString()!) ?? "null"u8,
            "eth_getTransactionReceipt" => Receipt(call.GetProperty("params")[0].GetString()!) ?? "null"u8,
            "eth_getTransactionByHash" => Transaction(call.GetProperty("params")[0].GetString()!) ?? "null"u8,
            _ => Block(call.GetProperty("params")),
        });
        Write(body, "}");
    }

    /// <summary>Responds as op-reth does.</summary>
    private void CallRaw(string method, string which, ArrayBufferWriter<byte> body)
    {
        if ((method == "debug_getRawBlock" ? RawBlock : RawReceipts) is not { } find)
        {
            body.Write("\"error\":{\"code\":-32601,\"message\":\"Method not found\"}"u8);
        }
        else if (find(which) is { } result)
        {
            body.Write("\"result\":"u8);
            body.Write(result);
        }
        else
        {
            Write(body, $"\"error\":{{\"code\":-32001,\"message\":\"block not found: {which}\"}}");
        }

        Write(body, "}");
    }

    private ReadOnlySpan<byte> Block(JsonElement parameters)
    {
        Interlocked.Increment(ref _calls);
        bool isHeader = parameters.GetArrayLength() == 2 && parameters[1].ValueKind == JsonValueKind.False;
        return (isHeader ? Header ?? _block : _block)(parameters[0].GetString()!) ?? "null"u8;
    }

    private static byte[] Pack(ReadOnlyMemory<byte> body, CompressionLevel level)
    {
        using MemoryStream packed = new();
        using (GZipStream gzip = new(packed, level)) gzip.Write(body.Span);
        return packed.ToArray();
    }

    private static void Write(ArrayBufferWriter<byte> body, string text) => body.Write(Encoding.UTF8.GetBytes(text));
}
