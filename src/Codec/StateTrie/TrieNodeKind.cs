namespace OpSync.Codec.StateTrie;

/// <summary>The three forms of a trie node (yellow paper, appendix D).</summary>
public enum TrieNodeKind : byte
{
    /// <summary>A node with 16 child slots.</summary>
    Branch = 1,

    /// <summary>A path that several keys share, and the branch below it.</summary>
    Extension = 2,

    /// <summary>The rest of one key, and its value.</summary>
    Leaf = 3,
}
