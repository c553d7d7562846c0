using System.Numerics;

namespace OpSync.Codec.OpStack;

/// <summary>The buffer into which a reader decompresses blocks. It grows to the largest block so far.</summary>
/// <remarks>Untouched pages count toward the heap limit of a container too, so the maximum is not allocated in advance.</remarks>
/// <param name="initialSize">The size to allocate in advance.</param>
internal sealed class ScratchBuffer(int initialSize)
{
    private const int SizeMin = 4 << 10;

    public byte[] Bytes { get; private set; } = GC.AllocateUninitializedArray<byte>(Math.Max(initialSize, SizeMin));

    /// <summary>Makes room for a size, up to <see cref="PayloadByNumber.SizeMax"/>. Growing discards the content.</summary>
    public byte[] Reserve(int size)
    {
        int wanted = (int)Math.Min(BitOperations.RoundUpToPowerOf2((uint)size), PayloadByNumber.SizeMax);
        if (wanted > Bytes.Length) Bytes = GC.AllocateUninitializedArray<byte>(wanted);
        return Bytes;
    }
}
