using System.Collections.Concurrent;

namespace OpSync.Libp2p.Protocols.RequestResponse;

/// <summary>Buffers of answers, used again. They live from the socket to the disk, hundreds at a time, and come back from other
/// threads: more than the shared pool keeps.</summary>
/// <remarks>Sizes go up in steps, so that a buffer is at most a step longer than what was asked for. Whoever forgets to give one
/// back loses nothing but its reuse.</remarks>
internal static class ResponseBufferPool
{
    /// <summary>Longer buffers are not kept: they are seldom needed, and each would hold much.</summary>
    public const int SizeMax = 64 * 1024;

    private const int Step = 2_048;
    private const long PooledBytesMax = 48L << 20;

    private static readonly ConcurrentQueue<byte[]>[] s_idle =
        [.. Enumerable.Range(0, SizeMax / Step).Select(static _ => new ConcurrentQueue<byte[]>())];
    private static long s_pooledBytes;

    /// <summary>A buffer of at least that many bytes, with whatever is in it.</summary>
    public static byte[] Rent(int size)
    {
        if (size > SizeMax) return GC.AllocateUninitializedArray<byte>(size);
        int steps = Math.Max(1, (size + Step - 1) / Step);
        if (!s_idle[steps - 1].TryDequeue(out byte[]? buffer)) return GC.AllocateUninitializedArray<byte>(steps * Step);
        Interlocked.Add(ref s_pooledBytes, -buffer.Length);
        return buffer;
    }

    /// <summary>Takes a buffer back that nobody reads or writes any more.</summary>
    public static void Return(byte[] buffer)
    {
        if (buffer.Length is 0 or > SizeMax || buffer.Length % Step != 0) return;
        if (Interlocked.Add(ref s_pooledBytes, buffer.Length) > PooledBytesMax) Interlocked.Add(ref s_pooledBytes, -buffer.Length);
        else s_idle[(buffer.Length / Step) - 1].Enqueue(buffer);
    }
}
