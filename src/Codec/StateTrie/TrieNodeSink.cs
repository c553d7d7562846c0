using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>Takes a finished node of a trie under construction, after everything below it.</summary>
/// <param name="node">Its bytes, valid during the call.</param>
public delegate void TrieNodeSink(in Hash32 hash, ReadOnlySpan<byte> node);
