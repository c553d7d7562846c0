using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>Receives each finished node of a trie under construction, after its descendants.</summary>
/// <param name="node">The encoded node, valid during the call.</param>
public delegate void TrieNodeSink(in Hash32 hash, ReadOnlySpan<byte> node);
