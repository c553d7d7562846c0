using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Rpc;

/// <summary>The body of a request, read into memory that is charged as it arrives: who sends slowly holds what came, and nothing else.</summary>
internal sealed class RequestBody(CallerBudget budget, Caller caller, int bytesMax) : IDisposable
{
    private readonly BudgetedBuffer _bytes = new(budget, caller);
    private int _length;

    internal enum Outcome
    {
        Read,

        /// <summary>It is longer than it may be.</summary>
        TooLong,

        /// <summary>The caller's bodies, or all together, hold as much as they may.</summary>
        NoRoom,

        /// <summary>It did not come in time.</summary>
        TooSlow,
    }

    public ReadOnlyMemory<byte> Content => _bytes.Bytes.AsMemory(0, _length);

    /// <summary>Reads it to its end, or for as long as it may take.</summary>
    public async Task<Outcome> ReadAsync(PipeReader source, TimeSpan timeout, TimeProvider time)
    {
        // By its own means, since the server takes a reader that was left by a token's cancellation for one that still reads. A lost
        // connection ends the read as well.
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

    /// <summary>Counts a body that is not here, and says what to answer.</summary>
    /// <param name="isPost">Whether it had the limits of an administrator who posts payloads.</param>
    public static (int Status, string Text) Refuse(
        HttpContext context, Outcome outcome, int bytesMax, CallerMetrics metrics, bool isPost = false)
    {
        string prefix = isPost ? "Post" : "";
        switch (outcome)
        {
            case Outcome.TooLong:
                metrics.Refused(prefix + nameof(RpcLimits.BodyBytesMax));
                return (StatusCodes.Status413PayloadTooLarge, $"The body is larger than {bytesMax} bytes.");
            case Outcome.NoRoom:
                metrics.Refused(nameof(RpcLimits.BodiesBytesMax));
                context.Response.Headers.RetryAfter = "1";
                return (StatusCodes.Status503ServiceUnavailable, "More bodies come in than are held at a time; try again.");
            default:
                metrics.Refused(prefix + nameof(RpcLimits.BodyTimeout));
                context.Response.Headers.Connection = "close";   // else the server would wait for the rest
                return (StatusCodes.Status408RequestTimeout, "The body did not come in time.");
        }
    }

    /// <summary>Charges the caller for what is made of the body and lives as long as it.</summary>
    public bool TryReserve(long bytes) => _bytes.TryReserve(bytes);

    public void Dispose() => _bytes.Dispose();

    /// <summary>Takes the next bytes of it, wherever they come from.</summary>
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
