using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.Sync.Tests.Modules.State.Tries;

internal static class ProofCheck
{
    /// <summary>Verifies a Merkle proof.</summary>
    /// <param name="proof">Nodes starting at the root, as <c>eth_getProof</c> lists them.</param>
    /// <param name="value">The proven value; null if the key is proven absent.</param>
    /// <returns>False if the proof is invalid or has extra nodes.</returns>
    public static bool TryVerify(
        Hash32 root, Hash32 key, IReadOnlyList<ReadOnlyMemory<byte>> proof, out ReadOnlyMemory<byte>? value)
    {
        value = null;

        // For an empty trie, geth returns no nodes, while other clients return the empty item that hashes to this root.
        if (root == StateAccount.EmptyRoot && proof.Count == 1) return proof[0].Span is [0x80];
        TrieLookup lookup = new(root, key);
        foreach (ReadOnlyMemory<byte> node in proof)
        {
            // Check the length first, so that no input causes more than one node's worth of hashing.
            if (node.Length > TrieNodeView.SizeMax || lookup.Next is not { } next) return false;
            if (Keccak256.Hash(node.Span) != next || !lookup.TryAdvance(node)) return false;
        }

        value = lookup.Value;
        return lookup.Next is null;
    }
}
