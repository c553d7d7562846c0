using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.TestKit;
using OpSync.TestKit.Reference;
using Xunit;

namespace OpSync.Codec.Tests.StateTrie;

public class StateTrieTests
{
    [Fact]
    public void Root_of_no_keys_is_the_empty_root()
    {
        TestTrie trie = new([]);
        Assert.Equal("0x56e81f171bcc55a6ff8345e692c0f86e5b48e01b996cadc001622fb5e363b421", trie.Root.ToString());
        Assert.Empty(trie.Nodes);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(33)]
    [InlineData(110)]
    public void Root_of_random_keys_matches_the_reference_trie(int valueMax)
    {
        for (int count = 1; count <= 120; count++)
        {
            Dictionary<Hash32, byte[]> pairs = TestTrie.RandomPairs(Seeds.Create(count * valueMax), count, valueMax);
            TestTrie trie = new(pairs.Select(p => (p.Key, p.Value)));
            Assert.Equal(SlowTrie.Root(pairs.Select(p => (p.Key.ToArray(), p.Value))), trie.Root.ToArray());
        }
    }

    [Fact]
    public void Nodes_are_emitted_after_their_children_and_all_parse()
    {
        int embedded = 0;
        for (int round = 0; round < 60; round++)
        {
            TestTrie trie = new(TestTrie.RandomPairs(Seeds.Create(round), 1 + (round * 7), 3).Select(p => (p.Key, p.Value)));
            HashSet<Hash32> seen = [];
            Dictionary<Hash32, int> depths = new() { [trie.Root] = 0 };
            foreach (Hash32 hash in trie.Order.AsEnumerable().Reverse())
            {
                Assert.Equal(hash, Keccak256.Hash(trie.Nodes[hash]));
                foreach ((Hash32 child, int depth) in Children(trie.Nodes[hash], depths[hash], ref embedded))
                    depths[child] = depth;
            }

            foreach (Hash32 hash in trie.Order)
            {
                Assert.All(Children(trie.Nodes[hash], depths[hash], ref embedded), c => Assert.Contains(c.Hash, seen));
                seen.Add(hash);
            }
        }

        Assert.True(embedded > 100, "The test means to have nodes that stand in their parents.");
    }

    [Fact]
    public void Unordered_keys_and_empty_values_are_rejected()
    {
        StateTrieBuilder builder = new((in Hash32 _, ReadOnlySpan<byte> _) => { });
        Hash32 key = Keccak256.Hash([1]);
        Assert.Throws<ArgumentException>(() => builder.Add(key, []));
        Assert.Throws<ArgumentException>(() => builder.Add(key, new byte[StateTrieBuilder.ValueSizeMax + 1]));
        builder.Add(key, [1]);
        Assert.Throws<ArgumentException>(() => builder.Add(key, [1]));
        Assert.Throws<ArgumentException>(() => builder.Add(default, [1]));
    }

    [Fact]
    public void TrieEntries_Sort_orders_by_key_and_returns_a_duplicate_key()
    {
        Dictionary<Hash32, byte[]> pairs = TestTrie.RandomPairs(Seeds.Create(5), 20_000, 33);
        TrieEntries entries = new(16 << 20);
        foreach ((Hash32 key, byte[] value) in pairs) Assert.True(entries.TryAdd(key, value));
        Assert.Null(entries.Sort());
        Assert.Equal(pairs.Keys.Order(), Enumerable.Range(0, entries.Count).Select(entries.KeyAt));
        Assert.All(Enumerable.Range(0, entries.Count), i => Assert.Equal(pairs[entries.KeyAt(i)], entries.ValueAt(i).ToArray()));

        Hash32 twice = pairs.Keys.First();
        Assert.True(entries.TryAdd(twice, [1]));
        Assert.Equal(twice, entries.Sort());
        entries.Clear();
        Assert.Equal(0, entries.Count);
    }

    [Fact]
    public void Entries_beyond_the_memory_limit_are_rejected()
    {
        TrieEntries entries = new(1 << 20);
        int count = 0;
        while (entries.TryAdd(Keccak256.Hash(BitConverter.GetBytes(count)), new byte[33])) count++;
        Assert.InRange(count, 4_000, (1 << 20) / 73);
    }

    private static List<(Hash32 Hash, int Depth)> Children(ReadOnlySpan<byte> node, int depth, ref int embedded)
    {
        Assert.True(TrieNodeView.TryRead(node, depth, out TrieNodeView view));
        List<(Hash32, int)> found = [];
        int count = view.Kind switch { TrieNodeKind.Branch => TrieNodeView.Radix, TrieNodeKind.Extension => 1, _ => 0 };
        for (int i = 0; i < count; i++)
        {
            TrieChild child = view.Kind == TrieNodeKind.Branch ? view.ChildAt(i) : view.Child;
            int below = depth + (view.Kind == TrieNodeKind.Branch ? 1 : view.PathLength);
            if (child.IsHash) found.Add((child.Hash, below));
            else if (!child.IsEmpty)
            {
                embedded++;
                found.AddRange(Children(child.Embedded, below, ref embedded));
            }
        }

        return found;
    }
}
