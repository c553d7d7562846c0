using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Trie;

/// <summary>A finished node of a trie under construction: its reference and its position.</summary>
internal struct TrieNode
{
    /// <summary>
    /// Smaller nodes are embedded in their parent; nodes of this size or larger are referenced by hash (yellow paper, appendix
    /// D).
    /// </summary>
    public const int HashedFrom = Hash32.Size;

    /// <summary>Bytes of a reference at most: a hash with its RLP header.</summary>
    public const int ReferenceMax = 1 + Hash32.Size;

    private const byte HashHeader = 0x80 + Hash32.Size;

    private ReferenceBytes _bytes;
    private byte _length;

    /// <summary>The key of any value below the node; all of them agree up to <see cref="BranchDepth"/>.</summary>
    public IndexKey Key;

    /// <summary>Depth in nibbles of the parent branch, or the subtree's depth minus 1 if there is none.</summary>
    public int BranchDepth;

    /// <summary>The node's depth if an extension is needed between it and its parent branch; otherwise 0.</summary>
    public int ExtendTo;

    /// <summary>The RLP item that references the node in its parent.</summary>
    [UnscopedRef]
    public readonly ReadOnlySpan<byte> Reference => ((ReadOnlySpan<byte>)_bytes)[.._length];

    /// <summary>Sets a node that is small enough to be embedded in its parent.</summary>
    /// <param name="rest">Its remaining bytes. The total must be less than <see cref="HashedFrom"/>.</param>
    public void Embed(scoped ReadOnlySpan<byte> head, scoped ReadOnlySpan<byte> rest = default)
    {
        head.CopyTo(_bytes);
        rest.CopyTo(((Span<byte>)_bytes)[head.Length..]);
        _length = (byte)(head.Length + rest.Length);
    }

    /// <summary>Takes the hash of a larger node.</summary>
    public void SetHash(Hash32 hash)
    {
        _bytes[0] = HashHeader;
        hash.CopyTo(((Span<byte>)_bytes)[1..]);
        _length = ReferenceMax;
    }

    [InlineArray(ReferenceMax)]
    private struct ReferenceBytes
    {
        private byte _first;
    }
}
