using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.Sync.Tests.StateSync;

internal static class ProofCheck
{
    /// <summary>Checks a proof.</summary>
    /// <param name="proof">Nodes from the root on, as <c>eth_getProof</c> lists them.</param>
    /// <param name="value">The proven value; null if the key is proven to be absent.</param>
    /// <returns>False if the nodes prove nothing, or if there are more than the proof takes.</returns>
    public static bool TryVerify(
        Hash32 root, Hash32 key, IReadOnlyList<ReadOnlyMemory<byte>> proof, out ReadOnlyMemory<byte>? value)
    {
        value = null;

        // For an empty trie geth lists nothing, and others the empty item that has this root.
        if (root == StateAccount.EmptyRoot && proof.Count == 1) return proof[0].Span is [0x80];
        TrieLookup lookup = new(root, key);
        foreach (ReadOnlyMemory<byte> node in proof)
        {
            // Length first: nobody can make us hash more than a node.
            if (node.Length > TrieNodeView.SizeMax || lookup.Next is not { } next) return false;
            if (Keccak256.Hash(node.Span) != next || !lookup.TryAdvance(node)) return false;
        }

        value = lookup.Value;
        return lookup.Next is null;
    }
}
