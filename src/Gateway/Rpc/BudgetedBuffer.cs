using System.Buffers;
using System.Numerics;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Rpc;

/// <summary>Rented memory that grows. The first <see cref="UnbudgetedBytes"/> are every request's own, so that a small one is answered
/// however much others hold; what is more is charged to the caller.</summary>
internal sealed class BudgetedBuffer(CallerBudget budget, Caller caller) : IDisposable
{
    /// <summary>Bytes that are not charged: bounded by the connections there may be.</summary>
    public const int UnbudgetedBytes = 8 << 10;

    private byte[] _bytes = ArrayPool<byte>.Shared.Rent(UnbudgetedBytes);

    private long _reserved;

    /// <summary>The memory. Growth replaces it.</summary>
    public byte[] Bytes => _bytes;

    /// <summary>Bytes that memory of a size is charged with.</summary>
    public static long ReservationFor(long size) => size <= UnbudgetedBytes ? 0 : (long)BitOperations.RoundUpToPowerOf2((ulong)size);

    /// <summary>Charges for something that belongs to these bytes.</summary>
    /// <returns>False where the caller has no room; nothing is changed then.</returns>
    public bool TryReserve(long bytes)
    {
        if (!budget.TryTake(caller, bytes)) return false;
        _reserved += bytes;
        return true;
    }

    /// <param name="kept">How many of them keep their content.</param>
    /// <returns>False where the caller has no room; nothing is changed then.</returns>
    public bool TryGrow(int size, int kept)
    {
        if (size <= _bytes.Length) return true;
        if (ReservationFor(size) > _reserved && !TryReserve(ReservationFor(size) - _reserved)) return false;
        Replace(size, kept);
        return true;
    }

    /// <summary>Makes room, and waits for it.</summary>
    /// <param name="kept">How many of them keep their content.</param>
    /// <returns>False if there was none in time.</returns>
    public async ValueTask<bool> GrowAsync(
        int size, int kept, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        if (size <= _bytes.Length) return true;
        long more = Math.Max(0, ReservationFor(size) - _reserved);
        if (await budget.TakeAsync(caller, more, timeout, time, cancellationToken) is not { } lease) return false;
        _reserved += lease.Amount;   // given back by this from now on
        Replace(size, kept);
        return true;
    }

    /// <summary>Gives back all but the own bytes.</summary>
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
