using System.Buffers;
using System.Numerics;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Rpc;

/// <summary>
/// A growable pooled buffer. The first <see cref="UnbudgetedBytes"/> are exempt from the budget, so that small requests always
/// succeed. Larger sizes are reserved from the caller's budget.
/// </summary>
internal sealed class BudgetedBuffer(CallerBudget budget, Caller caller) : IDisposable
{
    /// <summary>Bytes exempt from the budget. Their total is bounded by the connection limit.</summary>
    public const int UnbudgetedBytes = 8 << 10;

    private byte[] _bytes = ArrayPool<byte>.Shared.Rent(UnbudgetedBytes);

    private long _reserved;

    /// <summary>The current array, which is replaced on growth.</summary>
    public byte[] Bytes => _bytes;

    /// <summary>Returns the budget required for a buffer size.</summary>
    public static long ReservationFor(long size) =>
        size <= UnbudgetedBytes ? 0 : (long)BitOperations.RoundUpToPowerOf2((ulong)size);

    /// <summary>Reserves additional budget for data associated with this buffer.</summary>
    /// <returns>False, with no change, if the caller's budget is exhausted.</returns>
    public bool TryReserve(long bytes)
    {
        if (!budget.TryTake(caller, bytes)) return false;
        _reserved += bytes;
        return true;
    }

    /// <param name="kept">Number of bytes to preserve.</param>
    /// <returns>False, with no change, if the caller's budget is exhausted.</returns>
    public bool TryGrow(int size, int kept)
    {
        if (size <= _bytes.Length) return true;
        if (ReservationFor(size) > _reserved && !TryReserve(ReservationFor(size) - _reserved)) return false;
        Replace(size, kept);
        return true;
    }

    /// <summary>Grows the buffer, waiting for budget if necessary.</summary>
    /// <param name="kept">Number of bytes to preserve.</param>
    /// <returns>False on timeout.</returns>
    public async ValueTask<bool> GrowAsync(
        int size, int kept, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        if (size <= _bytes.Length) return true;
        long more = Math.Max(0, ReservationFor(size) - _reserved);
        if (await budget.TakeAsync(caller, more, timeout, time, cancellationToken) is not { } lease) return false;
        _reserved += lease.Amount;   // this buffer releases it, not the lease
        Replace(size, kept);
        return true;
    }

    /// <summary>Shrinks to the exempt size and releases the reserved budget.</summary>
    public void Shrink()
    {
        if (_bytes.Length > UnbudgetedBytes) Replace(UnbudgetedBytes, 0);
        budget.Return(caller, _reserved);
        _reserved = 0;
    }

    public void Dispose()
    {
        Shrink();
        ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = [];
    }

    private void Replace(int size, int kept)
    {
        byte[] other = ArrayPool<byte>.Shared.Rent(size);
        _bytes.AsSpan(0, kept).CopyTo(other);
        ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = other;
    }
}
