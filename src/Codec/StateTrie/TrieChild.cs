using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>A node's reference to a child: empty, a hash, or the embedded child if that is smaller.</summary>
/// <param name="item">The RLP item, as a view of the parent node.</param>
public readonly ref struct TrieChild(ReadOnlySpan<byte> item)
{
    /// <summary>Bytes of a hash with its RLP header.</summary>
    internal const int HashItemSize = 1 + Hash32.Size;

    private readonly ReadOnlySpan<byte> _item = item;

    /// <summary>True if there is no child.</summary>
    public bool IsEmpty => _item.Length <= 1;

    /// <summary>True if the child is a node of its own.</summary>
    public bool IsHash => _item.Length == HashItemSize;

    /// <summary>The hash of such a child.</summary>
    public Hash32 Hash => new(_item[1..]);

    /// <summary>The embedded child: a complete node of less than 32 bytes.</summary>
    public ReadOnlySpan<byte> Embedded => _item;
}
