using System.Buffers;

namespace OpSync.Sync.Fetching;

/// <summary>
/// Pooled buffers for blocks that are read, sent and then discarded. The buffers are reused after disposal, so the blocks must
/// not be accessed afterwards.
/// </summary>
/// <param name="reserve">
/// Reserves memory before a buffer is rented, and returns false if the budget is exhausted. Null for no accounting.
/// </param>
public sealed class BlockBufferScope(Func<int, bool>? reserve = null) : IDisposable
{
    private readonly List<byte[]> _rented = new(1);
    private Memory<byte> _pageRest;

    /// <summary>
    /// If set, the blocks share one pooled buffer of this size, and one that does not fit is allocated. A buffer for each block
    /// would be rounded up to a power of two.
    /// </summary>
    public int PageBytes { get; init; }

    /// <summary>Rents a buffer for one block.</summary>
    /// <exception cref="MemoryBudgetExceededException">The memory budget is exhausted.</exception>
    public Memory<byte> Take(int length)
    {
        if (reserve?.Invoke(length) == false) throw new MemoryBudgetExceededException();
        if (PageBytes > 0) return TakeFromPage(length);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(length);
        _rented.Add(buffer);
        return buffer.AsMemory(0, length);
    }

    /// <summary>Returns the buffers to the pool. Idempotent.</summary>
    public void Dispose()
    {
        foreach (byte[] buffer in _rented) ArrayPool<byte>.Shared.Return(buffer);
        _rented.Clear();
        _pageRest = default;
    }

    private Memory<byte> TakeFromPage(int length)
    {
        if (_rented.Count == 0 && length <= PageBytes)
        {
            _rented.Add(ArrayPool<byte>.Shared.Rent(PageBytes));
            _pageRest = _rented[0];
        }

        if (length > _pageRest.Length) return GC.AllocateUninitializedArray<byte>(length);
        Memory<byte> taken = _pageRest[..length];
        _pageRest = _pageRest[length..];
        return taken;
    }
}

/// <summary>The memory budget currently has no capacity for a block. This is not a store failure.</summary>
public sealed class MemoryBudgetExceededException() : IOException("The memory budget has no room for this block.");
