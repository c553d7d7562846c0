using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>What a node says of a child: nothing, its hash, or the child itself where that takes less room.</summary>
/// <param name="item">The RLP item. A view of the node.</param>
public readonly ref struct TrieChild(ReadOnlySpan<byte> item)
{
    /// <summary>Bytes of a hash with its RLP header.</summary>
    internal const int HashItemSize = 1 + Hash32.Size;

    private readonly ReadOnlySpan<byte> _item = item;

    /// <summary>True where no key leads.</summary>
    public bool IsEmpty => _item.Length <= 1;

    /// <summary>True if the child is a node of its own.</summary>
    public bool IsHash => _item.Length == HashItemSize;

    /// <summary>The hash of such a child.</summary>
    public Hash32 Hash => new(_item[1..]);

    /// <summary>A child that stands in its parent: a whole node of less than 32 bytes.</summary>
    public ReadOnlySpan<byte> Embedded => _item;
}
