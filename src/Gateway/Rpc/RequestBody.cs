using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Rpc;

/// <summary>A request body in memory. Budget is reserved as bytes arrive, so a slow sender holds only what it has sent.</summary>
internal sealed class RequestBody(CallerBudget budget, Caller caller, int bytesMax) : IDisposable
{
    private readonly BudgetedBuffer _bytes = new(budget, caller);
    private int _length;

    internal enum Outcome
    {
        Read,

        /// <summary>The body exceeds the size limit.</summary>
        TooLong,

        /// <summary>The per-caller or total memory budget is exhausted.</summary>
        NoRoom,

        /// <summary>Receiving the body timed out.</summary>
        TooSlow,
    }

    public Caller Caller { get; } = caller;

    public ReadOnlyMemory<byte> Content => _bytes.Bytes.AsMemory(0, _length);

    /// <summary>Reads the body until it ends or the timeout expires.</summary>
    public async Task<Outcome> ReadAsync(PipeReader source, TimeSpan timeout, TimeProvider time)
    {
        // Use CancelPendingRead, because Kestrel treats a reader canceled by token as still reading. A lost connection also ends
        // the read.
        using CancellationTokenSource deadline = new(timeout, time);
        await using CancellationTokenRegistration registration = deadline.Token.Register(source.CancelPendingRead);
        while (true)
        {
            ReadResult read = await source.ReadAsync(CancellationToken.None);
            Outcome outcome = read.IsCanceled ? Outcome.TooSlow : Append(read.Buffer);
            source.AdvanceTo(read.Buffer.End);
            if (outcome != Outcome.Read || read.IsCompleted) return outcome;
        }
    }

    /// <summary>Records a rejected body in the metrics and returns the error response.</summary>
    /// <param name="isPost">True if the limits for administrators posting payloads applied.</param>
    public static (int Status, string Text) Refuse(
        HttpContext context, Outcome outcome, int bytesMax, CallerMetrics metrics, bool isPost = false)
    {
        string prefix = isPost ? "Post" : "";
        switch (outcome)
        {
            case Outcome.TooLong:
                metrics.Refused(prefix + nameof(RpcLimits.BodyBytesMax), Caller.Of(context));
                return (StatusCodes.Status413PayloadTooLarge, $"The body is larger than {bytesMax} bytes.");
            case Outcome.NoRoom:
                metrics.Refused(nameof(RpcLimits.BodiesBytesMax), Caller.Of(context));
                context.Response.Headers.RetryAfter = "1";
                return (StatusCodes.Status503ServiceUnavailable, "Too many request bodies are being received; try again.");
            default:
                metrics.Refused(prefix + nameof(RpcLimits.BodyTimeout), Caller.Of(context));
                context.Response.Headers.Connection = "close";   // otherwise the server waits for the rest of the body
                return (StatusCodes.Status408RequestTimeout, "Timed out receiving the request body.");
        }
    }

    /// <summary>Reserves budget for data derived from the body that has the same lifetime.</summary>
    public bool TryReserve(long bytes) => _bytes.TryReserve(bytes);

    public void Dispose() => _bytes.Dispose();

    /// <summary>Appends the next bytes, from any transport.</summary>
    public Outcome Append(ReadOnlySequence<byte> more)
    {
        if (_length + more.Length > bytesMax) return Outcome.TooLong;
        int length = _length + (int)more.Length;
        if (!_bytes.TryGrow(length, _length)) return Outcome.NoRoom;
        more.CopyTo(_bytes.Bytes.AsSpan(_length));
        _length = length;
        return Outcome.Read;
    }
}
