using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Codec.StateTrie;

/// <summary>The value of a storage slot as it stands in the trie: an integer above zero. A slot that is zero has no
/// leaf.</summary>
public static class StorageValue
{
    /// <summary>Bytes of a value at most.</summary>
    public const int SizeMax = 1 + UInt256.Size;

    /// <summary>Reads the value of a leaf in a storage trie.</summary>
    public static bool TryRead(ReadOnlySpan<byte> value, out UInt256 number)
    {
        RlpReader reader = new(value);
        return reader.TryReadUInt256(out number) && reader.IsEnd && number != default;
    }

    /// <summary>Writes it as the value of a leaf.</summary>
    /// <param name="target">Room for <see cref="SizeMax"/>.</param>
    /// <returns>Bytes written.</returns>
    public static int Write(in UInt256 number, Span<byte> target)
    {
        RlpWriter writer = new(target);
        writer.WriteUInt256(number);
        return writer.Written;
    }
}
