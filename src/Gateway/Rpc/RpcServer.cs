using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using OpSync.Gateway.Rpc.Methods;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Rpc;

/// <summary>JSON-RPC 2.0 dispatcher: parses a request, runs its calls in sequence and assembles the response.</summary>
internal sealed class RpcServer(
    EthMethods eth, OptimismMethods optimism, PeerMethods peers, AdminMethods admin, SubscriptionMethods subscriptions,
    BatchReceiptPrefetcher prefetcher,
    GatewaySettings settings, TimeProvider time, CallerMetrics metrics,
    ILogger<RpcServer> log)
{
    private const int MethodLengthMax = 128;
    private const int IdLengthMax = 256;
    private const string ResponsesBusyText = "buffered responses";

    /// <summary>Maximum attempts for a call that is interrupted by reorgs.</summary>
    private const int TriesMax = 3;

    /// <summary>
    /// Fraction of the request timeout after which no further calls of a batch are run, leaving time to send the response.
    /// </summary>
    private const double TimeShare = 0.6;

    private static readonly RpcError Late = RpcError.TryAgain("the batch timed out before this call");

    /// <summary>Bytes of a row in the parser's table.</summary>
    private const int TokenBytes = 12;

    /// <param name="response">Receives the response, or nothing if none is due. A long batch is sent incrementally.</param>
    public async Task HandleAsync(GatewayChain chain, RequestBody body, ResponseBuffer response, RpcCaller caller)
    {
        RpcError? fault = RpcText.FindFault(body.Content.Span, settings.RpcLimits.DepthMax, out int tokens);
        if (fault is null && tokens > settings.RpcLimits.TokensMax)
        {
            metrics.Refused(nameof(RpcLimits.TokensMax), caller.Id);
            fault = RpcError.InvalidRequest($"the request has more than {settings.RpcLimits.TokensMax} JSON tokens");
        }

        if (fault is null && !body.TryReserve(Math.Max(0, ((long)tokens * TokenBytes) - BudgetedBuffer.UnbudgetedBytes)))
        {
            metrics.Refused(nameof(RpcLimits.BodiesBytesMax), caller.Id);
            fault = RpcError.Busy("requests being parsed");
        }

        if (fault is not null)
        {
            WriteError(response, default, fault);
            return;
        }

        // The body is already validated, so parsing cannot throw.
        using JsonDocument document = JsonDocument.Parse(
            body.Content, new JsonDocumentOptions { MaxDepth = settings.RpcLimits.DepthMax });
        JsonElement request = document.RootElement;
        if (request.ValueKind != JsonValueKind.Array) await HandleOneAsync(chain, request, response, caller, caller.IsCounted);
        else await HandleBatchAsync(chain, request, response, caller);
    }

    private async Task HandleBatchAsync(GatewayChain chain, JsonElement batch, ResponseBuffer response, RpcCaller caller)
    {
        int count = batch.GetArrayLength();
        if (count == 0 || count > settings.RpcLimits.BatchMax)
        {
            if (count > 0) metrics.Refused(nameof(RpcLimits.BatchMax), caller.Id);
            WriteError(response, default, RpcError.InvalidRequest(
                count == 0 ? "empty batch" : $"the batch has {count} calls; the limit is {settings.RpcLimits.BatchMax}"));
            return;
        }

        bool isCounted = caller.IsCounted;
        bool hasResponse = false;
        long started = time.GetTimestamp();
        int index = 0;
        foreach (JsonElement request in batch.EnumerateArray())
        {
            caller.Aborted.ThrowIfCancellationRequested();
            bool isLate = caller.Subscriptions is null
                && time.GetElapsedTime(started) > settings.Limits.RequestTimeout * TimeShare;
            if (index++ % BatchReceiptPrefetcher.CallsMax == 0 && !isLate)
                await prefetcher.ReadAsync(chain, batch, index - 1, caller);

            // Flush, so that buffered output does not hold budget that the next result needs, and so that an error always fits.
            if (response.Length > ResponseBuffer.SendAt) await response.SendAsync(caller.Aborted);
            int before = response.Length;
            Append(response, hasResponse ? ","u8 : "["u8);
            int at = response.Length;
            await HandleOneAsync(chain, request, response, caller, isCounted, isLate);
            isCounted = false;
            if (response.Length == at) response.Truncate(before);   // a notification
            else hasResponse = true;
        }

        if (hasResponse) Append(response, "]"u8);
    }

    private async Task HandleOneAsync(
        GatewayChain chain, JsonElement request, ResponseBuffer response, RpcCaller caller, bool isCounted,
        bool isLate = false)
    {
        RpcError? error = FindFault(request, out JsonElement id);
        if (isLate) error ??= Late;
        if (!isCounted && !await caller.TakeToken())
        {
            if (error is null && id.ValueKind == JsonValueKind.Undefined) return;
            error = RpcError.RateLimited(caller.Rate);
        }

        if (error is null)
        {
            int start = response.Length;
            error = await WriteResultAsync(chain, request, id, response, caller);
            for (int tries = 1; error == RpcError.Reorged && tries < TriesMax; tries++)
            {
                response.Truncate(start);
                error = await WriteResultAsync(chain, request, id, response, caller);
            }

            if (response.RequiredBytes is > 0 and int size)
            {
                response.Truncate(start);
                bool isReserved = await response.ReserveAsync(size, settings.RpcLimits.QueueTimeout, time, caller.Aborted);
                if (!isReserved) metrics.Refused(nameof(RpcLimits.AnswersBytesMax), caller.Id);
                else error = await WriteResultAsync(chain, request, id, response, caller);
                if (!isReserved || response.RequiredBytes > 0) error = RpcError.Busy(ResponsesBusyText);
            }

            if (error == RpcError.TooLarge) metrics.Refused(nameof(RpcLimits.ResponseBytesMax), caller.Id);

            // A call without an ID is a notification and gets no response.
            if (error is not null || id.ValueKind == JsonValueKind.Undefined) response.Truncate(start);
            if (id.ValueKind == JsonValueKind.Undefined) return;
        }

        if (error is not null) WriteError(response, id, error);
    }

    /// <summary>Calls the method and writes its result, or returns the error.</summary>
    private async Task<RpcError?> WriteResultAsync(
        GatewayChain chain, JsonElement request, JsonElement id, ResponseBuffer response, RpcCaller caller)
    {
        string method = request.GetProperty("method"u8).GetString()!;
        request.TryGetProperty("params"u8, out JsonElement parameters);
        try
        {
            using Utf8JsonWriter writer = new(response, new JsonWriterOptions { SkipValidation = true });
            writer.WriteStartObject();
            writer.WriteString("jsonrpc"u8, "2.0"u8);
            WriteId(writer, id);
            writer.WritePropertyName("result"u8);
            RpcCall call = new(chain, method, parameters, writer, response.RemainingBytes, caller);
            if (await CallAsync(call) is { } error)
            {
                writer.Reset();   // otherwise disposal would flush the partial output
                return error;
            }

            writer.WriteEndObject();
            writer.Flush();
            if (response.RemainingBytes == 0) return RpcError.TooLarge;
            if (response.RequiredBytes == 0) call.OnBuffered?.Invoke();
            return null;
        }
        catch (ResponseTooLargeException)
        {
            return RpcError.TooLarge;
        }
    }

    private async Task<RpcError?> CallAsync(RpcCall call)
    {
        try
        {
            if (call.Parameters.ValueKind is not (JsonValueKind.Array or JsonValueKind.Undefined or JsonValueKind.Null))
                throw RpcException.InvalidParameters("parameters must be an array");
            bool isServed = NodeInfoMethods.TryHandle(call) || await eth.TryHandleAsync(call)
                || await subscriptions.TryHandleAsync(call) || await optimism.TryHandleAsync(call)
                || await peers.TryHandleAsync(call) || await admin.TryHandleAsync(call);
            return isServed ? null : RpcError.UnknownMethod(call.Method);
        }
        catch (RpcException e)
        {
            return e.Error;
        }
        catch (Exception e) when (e is not (OperationCanceledException or ResponseTooLargeException)
            || (e is OperationCanceledException && !call.Caller.Aborted.IsCancellationRequested))
        {
            // A failure in a method fails only this call.
            RpcLog.CallFailed(log, call.Method, call.Chain.ChainId, e);
            return RpcError.Internal;
        }
    }

    private static RpcError? FindFault(JsonElement request, out JsonElement id)
    {
        id = default;
        if (request.ValueKind != JsonValueKind.Object) return RpcError.InvalidRequest("a call must be an object");
        if (request.TryGetProperty("id"u8, out JsonElement given))
        {
            if (given.ValueKind is not (JsonValueKind.String or JsonValueKind.Number or JsonValueKind.Null)
                || given.GetRawText().Length > IdLengthMax)
            {
                return RpcError.InvalidRequest($"the id must be a string, number or null of up to {IdLengthMax} bytes");
            }

            id = given;
        }

        if (!request.TryGetProperty("jsonrpc"u8, out JsonElement version)
            || version.ValueKind != JsonValueKind.String || !version.ValueEquals("2.0"u8))
        {
            return RpcError.InvalidRequest("jsonrpc must be \"2.0\"");
        }

        return request.TryGetProperty("method"u8, out JsonElement method) && method.ValueKind == JsonValueKind.String
            && method.GetString() is { Length: > 0 and <= MethodLengthMax }
            ? null
            : RpcError.InvalidRequest($"the method must be a string of 1 to {MethodLengthMax} characters");
    }

    private static void WriteError(ResponseBuffer response, JsonElement id, RpcError error)
    {
        using Utf8JsonWriter writer = new(
            response, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
        writer.WriteStartObject();
        writer.WriteString("jsonrpc"u8, "2.0"u8);
        WriteId(writer, id);
        writer.WriteStartObject("error"u8);
        writer.WriteNumber("code"u8, error.Code);
        writer.WriteString("message"u8, error.Message);
        writer.WriteEndObject();
        writer.WriteEndObject();
    }

    private static void WriteId(Utf8JsonWriter writer, JsonElement id)
    {
        writer.WritePropertyName("id"u8);
        if (id.ValueKind == JsonValueKind.Undefined) writer.WriteNullValue();
        else id.WriteTo(writer);
    }

    private static void Append(ResponseBuffer response, ReadOnlySpan<byte> text)
    {
        text.CopyTo(response.GetSpan(text.Length));
        response.Advance(text.Length);
    }
}
