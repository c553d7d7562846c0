using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.TestKit;

namespace OpSync.Codec.Tests.StateTrie;

/// <summary>A trie built from pairs, with all its nodes.</summary>
internal sealed class TestTrie
{
    public TestTrie(IEnumerable<(Hash32 Key, byte[] Value)> pairs)
    {
        StateTrieBuilder builder = new((in Hash32 hash, ReadOnlySpan<byte> node) =>
        {
            Order.Add(hash);
            Nodes[hash] = node.ToArray();
        });
        foreach ((Hash32 key, byte[] value) in pairs.OrderBy(p => p.Key)) builder.Add(key, value);
        Root = builder.Finish();
    }

    public Hash32 Root { get; }

    /// <summary>Node hashes in the order emitted.</summary>
    public List<Hash32> Order { get; } = [];

    public Dictionary<Hash32, byte[]> Nodes { get; } = [];

    public ReadOnlyMemory<byte>? Find(Hash32 hash) => Nodes.TryGetValue(hash, out byte[]? node) ? node : null;

    /// <summary>Random keys, some with a long common prefix, so that small nodes are embedded in their parents.</summary>
    public static Dictionary<Hash32, byte[]> RandomPairs(Random random, int count, int valueMax)
    {
        Dictionary<Hash32, byte[]> pairs = [];
        byte[] key = random.NextBytes(Hash32.Size);
        while (pairs.Count < count)
        {
            // Randomizes a suffix of the previous key.
            int from = random.Next(4) == 0 ? random.Next(Hash32.Size) : 0;
            random.NextBytes(key.AsSpan(from));
            if (random.Next(4) == 0) key[^1] ^= (byte)random.Next(1, 256);
            pairs[new Hash32(key)] = [(byte)random.Next(1, 256), .. random.NextBytes(random.Next(valueMax))];
        }

        return pairs;
    }
}
