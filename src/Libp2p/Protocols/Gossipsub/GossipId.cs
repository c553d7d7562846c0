using System.Buffers.Binary;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>A message ID of up to 20 bytes, compared by value.</summary>
public readonly record struct GossipId
{
    /// <summary>Longest id in bytes. op-node's ids have exactly this size.</summary>
    public const int SizeMax = 20;

    private const int PaddedSize = 2 * sizeof(ulong) + sizeof(uint);

    private readonly ulong _first;
    private readonly ulong _second;
    private readonly uint _third;
    private readonly byte _size;

    /// <summary>Copies the bytes of an id.</summary>
    /// <exception cref="ArgumentOutOfRangeException">There are more than <see cref="SizeMax"/>.</exception>
    public GossipId(ReadOnlySpan<byte> bytes)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes.Length, SizeMax, nameof(bytes));
        Span<byte> padded = stackalloc byte[PaddedSize];
        padded.Clear();
        bytes.CopyTo(padded);
        _first = BinaryPrimitives.ReadUInt64LittleEndian(padded);
        _second = BinaryPrimitives.ReadUInt64LittleEndian(padded[8..]);
        _third = BinaryPrimitives.ReadUInt32LittleEndian(padded[16..]);
        _size = (byte)bytes.Length;
    }

    public int Size => _size;

    /// <summary>The bytes in an array of their own.</summary>
    public byte[] ToArray()
    {
        Span<byte> padded = stackalloc byte[PaddedSize];
        BinaryPrimitives.WriteUInt64LittleEndian(padded, _first);
        BinaryPrimitives.WriteUInt64LittleEndian(padded[8..], _second);
        BinaryPrimitives.WriteUInt32LittleEndian(padded[16..], _third);
        return padded[.._size].ToArray();
    }

    /// <summary>Seeded per process, so that attackers cannot choose IDs that collide in our tables.</summary>
    public override int GetHashCode() => HashCode.Combine(_first, _second, _third, _size);

    public override string ToString() => Convert.ToHexStringLower(ToArray());
}
