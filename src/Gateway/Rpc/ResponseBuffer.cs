using System.Buffers;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Rpc;

/// <summary>Buffers a response in budgeted memory, sends it in chunks, and truncates it when a call fails.</summary>
/// <remarks>
/// If the caller's budget is exhausted, the rest of a result is counted and discarded (<see cref="RequiredBytes"/>), so that
/// exactly that much can be reserved before the result is written again.
/// </remarks>
/// <param name="bytesMax">Maximum total response size in bytes.</param>
internal sealed class ResponseBuffer(CallerBudget budget, Caller caller, int bytesMax, Stream target)
    : IBufferWriter<byte>, IDisposable
{
    /// <summary>
    /// Buffer size above which the response is flushed before the next call. This leaves unbudgeted space for an error (up to 2
    /// KiB) and the 4 KiB that a JSON writer requests in advance.
    /// </summary>
    public const int SendAt = BudgetedBuffer.UnbudgetedBytes / 4;

    /// <summary>Allowance for space that writers request but do not use.</summary>
    private const int Slack = 64 << 10;

    /// <summary>Maximum bytes per write, which bounds the unread data in the connection's own buffer.</summary>
    public const int SliceBytes = 64 << 10;

    private readonly BudgetedBuffer _bytes = new(budget, caller);
    private byte[] _scratch = [];
    private long _sent;
    private long _discarded;

    public int Length { get; private set; }

    /// <summary>
    /// True if part of the response was written. The HTTP response may still not have started, because compression buffers data.
    /// </summary>
    public bool HasSent => _sent > 0;

    /// <summary>Bytes remaining for results, at least 0.</summary>
    public int RemainingBytes => (int)Math.Max(0, bytesMax - _sent - Length - _discarded);

    /// <summary>The buffer size required if output was discarded for lack of budget, otherwise 0.</summary>
    public int RequiredBytes => _discarded == 0 ? 0 : (int)(Length + _discarded);

    public ReadOnlyMemory<byte> Written => _bytes.Bytes.AsMemory(0, Length);

    public void Truncate(int length)
    {
        Length = Math.Min(Length, length);
        _discarded = 0;
        DropScratch();
    }

    public void Advance(int count)
    {
        if (_scratch.Length > 0) _discarded += count;
        else Length += count;
    }

    /// <exception cref="ResponseTooLargeException">The response exceeds its size limit.</exception>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        int size = Math.Max(sizeHint, 256);
        if (_scratch.Length == 0 && Length + size <= _bytes.Bytes.Length) return _bytes.Bytes.AsMemory(Length);
        if (_sent + Length + _discarded + size > (long)bytesMax + Slack) throw new ResponseTooLargeException();
        if (_scratch.Length == 0 && _bytes.TryGrow(Length + size, Length)) return _bytes.Bytes.AsMemory(Length);
        if (_scratch.Length < size)
        {
            DropScratch();
            _scratch = ArrayPool<byte>.Shared.Rent(size);
        }

        return _scratch;
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <summary>Waits to reserve memory for a truncated result.</summary>
    /// <param name="size">The value of <see cref="RequiredBytes"/> before truncation.</param>
    /// <returns>False on timeout.</returns>
    public ValueTask<bool> ReserveAsync(int size, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken) =>
        _bytes.GrowAsync(size + Slack, Length, timeout, time, cancellationToken);

    /// <summary>Sends the buffered data at the caller's read rate and releases the memory.</summary>
    public async Task SendAsync(CancellationToken cancellationToken)
    {
        for (int at = 0; at < Length; at += SliceBytes)
            await target.WriteAsync(Written.Slice(at, Math.Min(SliceBytes, Length - at)), cancellationToken);
        _sent += Length;
        Length = 0;
        _bytes.Shrink();
    }

    public void Dispose()
    {
        DropScratch();
        _bytes.Dispose();
    }

    private void DropScratch()
    {
        if (_scratch.Length > 0) ArrayPool<byte>.Shared.Return(_scratch);
        _scratch = [];
    }
}

/// <summary>The response would exceed its size limit.</summary>
internal sealed class ResponseTooLargeException : Exception;
