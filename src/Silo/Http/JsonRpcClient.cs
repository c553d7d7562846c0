using System.IO.Compression;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Sync.Chains;

namespace OpSync.Silo.Http;

/// <summary>Reads a response, as <see cref="UntrustedJsonDocument.ReadAsync"/> does.</summary>
internal delegate Task<UntrustedJsonDocument> ResponseReader(
    Stream source, int bytesMax, IReadBudget? budget, CancellationToken cancellationToken);

/// <summary>Calls configured JSON-RPC endpoints and translates failures into OpSync's own error messages.</summary>
/// <param name="time">Clock for timeouts.</param>
/// <param name="keys">Per-server request headers, or null.</param>
/// <param name="handler">Sends the requests; null for the default network handler.</param>
internal sealed class JsonRpcClient(
    TimeProvider time, ReloadableOptions<ServerHeaders>? keys = null, HttpMessageHandler? handler = null)
    : IDisposable
{
    /// <summary>Maximum response size. The largest block without transaction objects is smaller.</summary>
    private const int ResponseBytesMax = 8 << 20;

    /// <summary>Upper bound on a server's Retry-After value.</summary>
    private static readonly TimeSpan RetryAfterMax = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>A subscription without a message for this long is closed, because its connection may be half-open.</summary>
    private static readonly TimeSpan SubscriptionTimeout = TimeSpan.FromSeconds(30);

    private readonly RpcSockets _sockets = new(time);
    private readonly HttpMessageInvoker _http = new(handler ?? new OutboundHttpHandler(time));

    /// <summary>The problem of a response that exceeds the caller's size limit, as opposed to one of the server.</summary>
    public static CallProblem TooLarge { get; } = new("the response is too large", Fault: CallFault.TooMany);

    /// <summary>Serializes a call.</summary>
    /// <param name="parameters">Parameters as a JSON array.</param>
    public static string Write(string method, string parameters, int id = 1) =>
        $"{{\"jsonrpc\":\"2.0\",\"id\":{id},\"method\":\"{method}\",\"params\":{parameters}}}";

    /// <summary>Calls a method.</summary>
    /// <param name="method">Name of the method.</param>
    /// <param name="parameters">Parameters as a JSON array.</param>
    /// <param name="kind">The expected JSON kind of the result.</param>
    /// <returns>The result or the error.</returns>
    public Task<(JsonElement Result, CallProblem? Problem)> CallAsync(
        SourceEndpoint endpoint, string method, string parameters, JsonValueKind kind, CancellationToken cancellationToken) =>
        CallAsync(endpoint, RequestBody.Of(Write(method, parameters)), kind, Timeout, cancellationToken);

    /// <summary>Sends one serialized call and returns its result.</summary>
    /// <param name="body">The JSON to send.</param>
    /// <param name="kind">The expected JSON kind of the result.</param>
    /// <param name="timeout">The response timeout; may be infinite.</param>
    public async Task<(JsonElement Result, CallProblem? Problem)> CallAsync(
        SourceEndpoint endpoint, RequestBody body, JsonValueKind kind, TimeSpan timeout,
        CancellationToken cancellationToken)
    {
        (UntrustedJsonDocument? reply, CallProblem? problem) = await SendAsync(
            endpoint, body, ResponseBytesMax, null, requestsGzip: false, null, timeout, cancellationToken).ConfigureAwait(false);
        using (reply) return reply is null ? (default, problem) : Read(reply.Root, kind);
    }

    /// <summary>Sends a call or a batch and reads the response.</summary>
    /// <param name="body">The JSON to send.</param>
    /// <param name="bytesMax">Maximum response size, after decompression.</param>
    /// <param name="budget">The budget to reserve the response from, or null.</param>
    /// <param name="requestsGzip">True to send <c>Accept-Encoding: gzip</c>, unless that header is configured.</param>
    /// <param name="reader">Reads the response; null to keep all of it.</param>
    /// <returns>The response, which the caller disposes, or the error.</returns>
    public Task<(UntrustedJsonDocument? Response, CallProblem? Problem)> SendAsync(
        SourceEndpoint endpoint, string body, int bytesMax, IReadBudget? budget, bool requestsGzip, ResponseReader? reader,
        CancellationToken cancellationToken) =>
        SendAsync(endpoint, RequestBody.Of(body), bytesMax, budget, requestsGzip, reader, Timeout, cancellationToken);

    private async Task<(UntrustedJsonDocument? Response, CallProblem? Problem)> SendAsync(
        SourceEndpoint endpoint, RequestBody body, int bytesMax, IReadBudget? budget, bool requestsGzip, ResponseReader? reader,
        TimeSpan timeout, CancellationToken cancellationToken)
    {
        Redactor.Register(endpoint.Url);   // the server may repeat it in an error, and not all URLs come from the configuration
        using CancellationTokenSource? deadline =
            timeout == System.Threading.Timeout.InfiniteTimeSpan ? null : new(timeout, time);
        using CancellationTokenRegistration link = deadline is null
            ? default
            : cancellationToken.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), deadline);
        CancellationToken end = deadline?.Token ?? cancellationToken;
        try
        {
            if (endpoint.Url.Scheme is "ws" or "wss")
            {
                UntrustedJsonDocument reply = await _sockets.CallAsync(
                    _http, endpoint, HeadersOf(endpoint), body, ParseAsync, end).ConfigureAwait(false);
                return (reply, null);
            }

            using HttpRequestMessage request = new(HttpMethod.Post, endpoint.Url) { Content = body.ToContent() };
            request.Content.Headers.TryAddWithoutValidation("Content-Type", "application/json");
            if (requestsGzip) request.Headers.TryAddWithoutValidation("Accept-Encoding", "gzip");
            foreach ((string name, string value) in HeadersOf(endpoint))
            {
                request.Headers.Remove(name);
                request.Headers.TryAddWithoutValidation(name, value);
            }

            using HttpResponseMessage response = await _http.SendAsync(request, end).ConfigureAwait(false);
            await using Stream content = Decompress(
                response.Content, await response.Content.ReadAsStreamAsync(end).ConfigureAwait(false));
            return response.IsSuccessStatusCode
                ? (await ParseAsync(content).ConfigureAwait(false), null)
                : (null, await ReadHttpErrorAsync(response, content, end).ConfigureAwait(false));
        }
        catch (Exception e) when (
            e is HttpRequestException or WebSocketException or JsonException or IOException or InvalidDataException
                    or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();   // even if the call failed at the same time
            return (null, end.IsCancellationRequested
                ? new CallProblem($"no response within {timeout.TotalSeconds:0} s", e.Message, CallFault.Timeout)
                : Explain(e));
        }

        Task<UntrustedJsonDocument> ParseAsync(Stream content) =>
            (reader ?? UntrustedJsonDocument.ReadAsync)(content, bytesMax, budget, end);
    }

    /// <summary>Calls <c>eth_subscribe</c> on a dedicated WebSocket, and reads the notifications.</summary>
    /// <param name="receive">Receives each notification's result. Returns false to end the subscription.</param>
    /// <returns>The error that ended the subscription; null if the caller ended or canceled it.</returns>
    public async Task<CallProblem?> SubscribeAsync(
        SourceEndpoint endpoint, string topic, Func<JsonElement, bool> receive, CancellationToken cancellationToken)
    {
        Redactor.Register(endpoint.Url);
        using CancellationTokenSource deadline = new(Timeout, time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            using ClientWebSocket socket =
                await RpcSockets.ConnectAsync(_http, endpoint, HeadersOf(endpoint), either.Token).ConfigureAwait(false);
            ReadOnlyMemory<byte> call = Encoding.UTF8.GetBytes(Write("eth_subscribe", $"[\"{topic}\"]"));
            await socket.SendAsync(call, WebSocketMessageType.Text, endOfMessage: true, either.Token).ConfigureAwait(false);
            while (true)
            {
                await using Stream content = WebSocketStream.CreateReadableMessageStream(socket);
                using UntrustedJsonDocument message =
                    await UntrustedJsonDocument.ReadAsync(content, ResponseBytesMax, null, either.Token).ConfigureAwait(false);
                if (CallProblem.FromResponse(message.Root) is { } problem) return problem;
                JsonElement result = message.Root.Member("params").Member("result");
                if (result.ValueKind == JsonValueKind.Object && !receive(result)) return null;
                deadline.CancelAfter(SubscriptionTimeout);
            }
        }
        catch (Exception e)
        {
            // The message stream of a closed socket throws various exception types.
            if (cancellationToken.IsCancellationRequested) return null;
            return deadline.IsCancellationRequested ? new CallProblem("timed out", Fault: CallFault.Timeout) : Explain(e);
        }
    }

    public void Dispose()
    {
        _http.Dispose();
        _sockets.Dispose();
    }

    /// <summary>Some servers compress responses even if the request did not allow it.</summary>
    private static Stream Decompress(HttpContent content, Stream packed) => content.Headers.ContentEncoding.LastOrDefault() switch
    {
        "gzip" or "x-gzip" => new GZipStream(packed, CompressionMode.Decompress),
        "deflate" => new ZLibStream(packed, CompressionMode.Decompress),
        "br" => new BrotliStream(packed, CompressionMode.Decompress),
        _ => packed,
    };

    private static CallProblem Explain(Exception e) => e switch
    {
        InvalidDataException => new CallProblem("the response cannot be decompressed", e.Message),
        JsonException => new CallProblem("the response is not valid JSON", e.Message),
        UntrustedJsonDocument.TooLargeException => TooLarge,
        HttpRequestException { StatusCode: { } status } => new CallProblem(
            $"the server returned HTTP status {(int)status}", "",
            CallFaults.Classify(status, "", hasRetryAfter: false), Code: (int)status),
        _ when ConnectionErrorMessages.IsStalled(e) =>
            new CallProblem(ConnectionErrorMessages.Stalled, e.Message, CallFault.Timeout),
        _ => new CallProblem(ConnectionErrorMessages.Describe(e), e.Message, CallFault.Unreachable),
    };

    private IEnumerable<(string Name, string Value)> HeadersOf(SourceEndpoint endpoint) =>
        (keys?.CurrentValue ?? ServerHeaders.None).For(endpoint.Url, endpoint.Headers);

    private async Task<CallProblem> ReadHttpErrorAsync(
        HttpResponseMessage response, Stream content, CancellationToken cancellationToken)
    {
        // Not followed, because that would send credentials to the new host. The new path may also contain a key, so it is not
        // reported.
        if ((int)response.StatusCode is >= 300 and < 400 && response.Headers.Location is { } location)
        {
            Uri target = new(response.RequestMessage!.RequestUri!, location);
            string server = target.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);
            return new CallProblem(
                $"the server redirects to {server}: configure that URL instead",
                Fault: CallFault.Refused, Code: (int)response.StatusCode);
        }

        byte[] begin = new byte[CallFaults.MessageLengthMax];
        int read = await content.ReadAtLeastAsync(
            begin, begin.Length, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false);
        string errorText = Encoding.UTF8.GetString(begin, 0, read);

        // proxyd rejects methods that are not on its allowlist with HTTP 403 and a JSON-RPC "method not found" error.
        CallProblem? error = FindError(begin.AsMemory(0, read));
        if (error is { Code: CallFaults.NoMethod }) return error;
        TimeSpan? retryAfter = response.Headers.RetryAfter is { } header
            ? header.Delta ?? (header.Date - time.GetUtcNow())
            : null;
        long delayTicks = Math.Clamp((retryAfter ?? TimeSpan.Zero).Ticks, 0, RetryAfterMax.Ticks);
        CallFault fault = CallFaults.Classify(response.StatusCode, errorText, retryAfter is not null);

        // proxyd also gives some other JSON-RPC errors an HTTP status, such as 400 for a block above its head.
        if (((int)response.StatusCode, error?.Fault) is (400, CallFault.NotFound) or (400 or 403, CallFault.Unsupported))
            fault = error!.Fault;
        return new CallProblem(
            $"the server returned HTTP status {(int)response.StatusCode}", error?.RemoteMessage ?? errorText, fault,
            TimeSpan.FromTicks(delayTicks), (int)response.StatusCode);
    }

    /// <summary>Returns the JSON-RPC error in the body of an HTTP error response, or null.</summary>
    private static CallProblem? FindError(ReadOnlyMemory<byte> body)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(body);
            return CallProblem.FromResponse(document.RootElement);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static (JsonElement Result, CallProblem? Problem) Read(JsonElement reply, JsonValueKind kind)
    {
        if (CallProblem.FromResponse(reply) is { } problem) return (default, problem);
        JsonElement result = reply.Member("result");
        if (result.ValueKind == kind) return (result.Clone(), null);

        // A null result means "not found". Any other unexpected kind is a failure.
        return (default, new CallProblem(
            "the response has no result", Fault: result.ValueKind == JsonValueKind.Null ? CallFault.NotFound : CallFault.Failed));
    }
}
