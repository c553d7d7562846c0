using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Codec.StateTrie;

/// <summary>Encodes a storage slot value for the trie: a nonzero integer. A zero slot has no leaf.</summary>
public static class StorageValue
{
    /// <summary>Maximum encoded size in bytes.</summary>
    public const int SizeMax = 1 + UInt256.Size;

    /// <summary>Reads the value of a leaf in a storage trie.</summary>
    public static bool TryRead(ReadOnlySpan<byte> value, out UInt256 number)
    {
        RlpReader reader = new(value);
        return reader.TryReadUInt256(out number) && reader.IsEnd && number != default;
    }

    /// <summary>Encodes the value for a trie leaf.</summary>
    /// <param name="target">At least <see cref="SizeMax"/> bytes.</param>
    /// <returns>Bytes written.</returns>
    public static int Write(in UInt256 number, Span<byte> target)
    {
        RlpWriter writer = new(target);
        writer.WriteUInt256(number);
        return writer.Written;
    }
}
