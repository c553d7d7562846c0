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
    public const int SizeMax = 512 * 1024;

    /// <summary>Sizes increase by <see cref="SmallStep"/> up to this one, and by <see cref="LargeStep"/> above it.</summary>
    private const int SmallMax = 64 * 1024;

    private const int SmallStep = 2_048;
    private const int LargeStep = 8_192;
    private const int SmallClasses = SmallMax / SmallStep;
    private const long PooledBytesMax = 48L << 20;

    private static readonly ConcurrentQueue<byte[]>[] Idle =
        [.. Enumerable.Range(0, ClassOf(SizeMax) + 1).Select(static _ => new ConcurrentQueue<byte[]>())];
    private static long s_pooledBytes;
    private static uint s_evictions;

    /// <summary>Rents an uninitialized buffer of at least the given size.</summary>
    public static byte[] Rent(int size)
    {
        if (size > SizeMax) return GC.AllocateUninitializedArray<byte>(size);
        int sizeClass = ClassOf(size);
        return Take(sizeClass) ?? GC.AllocateUninitializedArray<byte>(SizeOf(sizeClass));
    }

    /// <summary>Returns a buffer that is no longer in use to the pool.</summary>
    public static void Return(byte[] buffer)
    {
        if (buffer.Length > SizeMax || buffer.Length != SizeOf(ClassOf(buffer.Length))) return;
        Idle[ClassOf(buffer.Length)].Enqueue(buffer);
        if (Interlocked.Add(ref s_pooledBytes, buffer.Length) > PooledBytesMax) Evict();
    }

    /// <summary>Drops buffers of all sizes in turn, so that sizes that are no longer requested do not fill the pool.</summary>
    private static void Evict()
    {
        uint first = Interlocked.Increment(ref s_evictions);
        for (int i = 0; i < Idle.Length && Interlocked.Read(ref s_pooledBytes) > PooledBytesMax; i++)
            Take((int)((first + i) % Idle.Length));
    }

    private static byte[]? Take(int sizeClass)
    {
        if (Idle[sizeClass].TryDequeue(out byte[]? buffer)) Interlocked.Add(ref s_pooledBytes, -buffer.Length);
        return buffer;
    }

    private static int ClassOf(int size) =>
        size <= SmallMax ? Math.Max(0, size - 1) / SmallStep : SmallClasses + ((size - SmallMax - 1) / LargeStep);

    private static int SizeOf(int sizeClass) =>
        sizeClass < SmallClasses ? (sizeClass + 1) * SmallStep : SmallMax + ((sizeClass - SmallClasses + 1) * LargeStep);
}
