using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Silo.Http;

namespace OpSync.Modules.Fleet.Payloads;

/// <summary>Owns an acquired call until it is written, so that a node holds no memory while it executes the block.</summary>
internal sealed class PayloadBody(PayloadProvider payloads, BlockId block, PayloadCallCache.Call call, TimeProvider time)
    : RequestBody, IDisposable
{
    /// <summary>Parts show that a write is advancing, and bound the copy that a WebSocket makes.</summary>
    private const int PartBytes = 128 << 10;

    private const long NotWriting = long.MinValue;

    /// <summary>Timeout for one part. Other nodes may be waiting for the call's memory.</summary>
    private static readonly TimeSpan PartTimeout = TimeSpan.FromSeconds(15);

    private readonly PayloadForm _form = call.Form;
    private PayloadCallCache.Call? _unwritten = call;
    private long _partStartedAt = NotWriting;

    public override int Length { get; } = call.Bytes.Length;

    public override bool IsWrite => true;

    public override bool IsStalled =>
        Volatile.Read(ref _partStartedAt) is not NotWriting and var at && time.GetElapsedTime(at) >= PartTimeout;

    public override async ValueTask WriteAsync(BodyWriter write, CancellationToken cancellationToken)
    {
        PayloadCallCache.Call current = Interlocked.Exchange(ref _unwritten, null)
            ?? await payloads.AcquireAsync(block, _form, StoreAccess.Normal, cancellationToken).ConfigureAwait(false);
        try
        {
            for (int start = 0; start < Length; start += PartBytes)
            {
                int end = Math.Min(Length, start + PartBytes);
                Volatile.Write(ref _partStartedAt, time.GetTimestamp());
                await write(current.Bytes[start..end], isLast: end == Length, cancellationToken).ConfigureAwait(false);
            }
        }
        finally
        {
            Volatile.Write(ref _partStartedAt, NotWriting);
            payloads.Release(current);
        }
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _unwritten, null) is { } unwritten) payloads.Release(unwritten);
    }
}
