using System.Buffers;

namespace OpSync.Codec.Primitives;

/// <summary>
/// Rents buffers whose size depends on remote data. The shared pool retains arrays of every size for each core, outside any
/// memory budget, so large ones are left to the garbage collector.
/// </summary>
public static class BufferPool
{
    private const int PooledBytesMax = 1 << 20;

    /// <summary>Returns an uninitialized array of at least this length.</summary>
    public static byte[] Rent(int length) =>
        length <= PooledBytesMax ? ArrayPool<byte>.Shared.Rent(length) : GC.AllocateUninitializedArray<byte>(length);

    /// <summary>Releases an array from <see cref="Rent"/>. An empty array is allowed.</summary>
    public static void Return(byte[] buffer)
    {
        if (buffer.Length is > 0 and <= PooledBytesMax) ArrayPool<byte>.Shared.Return(buffer);
    }
}
