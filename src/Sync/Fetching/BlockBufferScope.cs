using System.Buffers;

namespace OpSync.Sync.Fetching;

/// <summary>Buffers for the bytes of blocks that are read, sent and forgotten. They are used again once this is disposed:
/// nobody may read the blocks after that.</summary>
/// <param name="reserve">Pays for a buffer before it is made, and says whether there is room for it; null where that is not
/// counted.</param>
public sealed class BlockBufferScope(Func<int, bool>? reserve = null) : IDisposable
{
    private readonly List<byte[]> _rented = new(1);

    /// <summary>Room for one block.</summary>
    /// <exception cref="MemoryBudgetExceededException">There is none.</exception>
    public Memory<byte> Take(int length)
    {
        if (reserve?.Invoke(length) == false) throw new MemoryBudgetExceededException();
        byte[] buffer = ArrayPool<byte>.Shared.Rent(length);
        _rented.Add(buffer);
        return buffer.AsMemory(0, length);
    }

    /// <summary>Gives the buffers back. Idempotent.</summary>
    public void Dispose()
    {
        foreach (byte[] buffer in _rented) ArrayPool<byte>.Shared.Return(buffer);
        _rented.Clear();
    }
}

/// <summary>There is no room in memory for a block now. Nothing is wrong with the store.</summary>
public sealed class MemoryBudgetExceededException() : IOException("There is no room in memory for this block now.");
