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

    /// <summary>Rents a buffer for one block.</summary>
    /// <exception cref="MemoryBudgetExceededException">The memory budget is exhausted.</exception>
    public Memory<byte> Take(int length)
    {
        if (reserve?.Invoke(length) == false) throw new MemoryBudgetExceededException();
        byte[] buffer = ArrayPool<byte>.Shared.Rent(length);
        _rented.Add(buffer);
        return buffer.AsMemory(0, length);
    }

    /// <summary>Returns the buffers to the pool. Idempotent.</summary>
    public void Dispose()
    {
        foreach (byte[] buffer in _rented) ArrayPool<byte>.Shared.Return(buffer);
        _rented.Clear();
    }
}

/// <summary>The memory budget currently has no capacity for a block. This is not a store failure.</summary>
public sealed class MemoryBudgetExceededException() : IOException("The memory budget has no room for this block.");
