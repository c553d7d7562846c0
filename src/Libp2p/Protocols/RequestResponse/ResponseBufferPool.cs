using System.Collections.Concurrent;

namespace OpSync.Libp2p.Protocols.RequestResponse;

/// <summary>
/// Pool of response buffers. Hundreds are in use between socket and disk and are returned on other threads, which is more than
/// the shared pool retains.
/// </summary>
/// <remarks>
/// Sizes increase in fixed steps, so a buffer exceeds the requested size by at most one step. A buffer that is not returned is
/// simply garbage-collected.
/// </remarks>
internal static class ResponseBufferPool
{
    /// <summary>Larger buffers are not pooled, because they are rare and would retain a lot of memory.</summary>
    public const int SizeMax = 64 * 1024;

    private const int Step = 2_048;
    private const long PooledBytesMax = 48L << 20;

    private static readonly ConcurrentQueue<byte[]>[] Idle =
        [.. Enumerable.Range(0, SizeMax / Step).Select(static _ => new ConcurrentQueue<byte[]>())];
    private static long s_pooledBytes;

    /// <summary>Rents an uninitialized buffer of at least the given size.</summary>
    public static byte[] Rent(int size)
    {
        if (size > SizeMax) return GC.AllocateUninitializedArray<byte>(size);
        int steps = Math.Max(1, (size + Step - 1) / Step);
        if (!Idle[steps - 1].TryDequeue(out byte[]? buffer)) return GC.AllocateUninitializedArray<byte>(steps * Step);
        Interlocked.Add(ref s_pooledBytes, -buffer.Length);
        return buffer;
    }

    /// <summary>Returns a buffer that is no longer in use to the pool.</summary>
    public static void Return(byte[] buffer)
    {
        if (buffer.Length is 0 or > SizeMax || buffer.Length % Step != 0) return;
        if (Interlocked.Add(ref s_pooledBytes, buffer.Length) > PooledBytesMax)
            Interlocked.Add(ref s_pooledBytes, -buffer.Length);
        else Idle[(buffer.Length / Step) - 1].Enqueue(buffer);
    }
}
