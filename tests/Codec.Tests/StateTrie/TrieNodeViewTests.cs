using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.StateTrie;

public class TrieNodeViewTests
{
    private static readonly byte[] Hash = Keccak256.Hash([1]).ToArray();

    [Fact]
    public void Node_that_is_truncated_or_has_a_trailing_byte_is_rejected()
    {
        TestTrie trie = new(TestTrie.RandomPairs(Seeds.Create(1), 400, 40).Select(p => (p.Key, p.Value)));
        Assert.True(TrieLookup.Run(trie.Root, trie.Root, trie.Find, out _).Nodes.Count > 0);
        foreach (byte[] node in trie.Nodes.Values.Take(150))
        {
            int depth = Enumerable.Range(0, 65).First(d => TrieNodeView.TryRead(node, d, out _));
            for (int length = 0; length < node.Length; length++)
                Assert.False(TrieNodeView.TryRead(node.AsSpan(0, length), depth, out _));
            Assert.False(TrieNodeView.TryRead([.. node, 0x80], depth, out _));
        }
    }

    [Fact]
    public void Mutated_nodes_are_rejected_or_parsed_without_throwing()
    {
        Random random = Seeds.Create(2);
        TestTrie trie = new(TestTrie.RandomPairs(random, 200, 3).Select(p => (p.Key, p.Value)));
        byte[][] nodes = [.. trie.Nodes.Values];
        int read = 0;
        for (int i = 0; i < 200_000; i++)
        {
            byte[] node = [.. nodes[random.Next(nodes.Length)]];
            for (int change = random.Next(3); change >= 0; change--)
                node[random.Next(Math.Min(node.Length, 40))] = (byte)random.Next(256);
            int depth = random.Next(65);
            if (!TrieNodeView.TryRead(node, depth, out TrieNodeView view)) continue;
            read++;
            for (int n = 0; n < view.PathLength; n++) Assert.InRange(view.PathAt(n), 0, 15);
            for (int n = 0; n < TrieNodeView.Radix && view.Kind == TrieNodeKind.Branch; n++)
                Assert.True(view.ChildAt(n).IsEmpty || view.ChildAt(n).IsHash || view.ChildAt(n).Embedded.Length < 32);
        }

        Assert.True(read > 100);
    }

    /// <summary>Non-canonical nodes, each paired with a valid counterpart.</summary>
    public static TheoryData<string, int, byte[], byte[]> OddNodes
    {
        get
        {
            byte[] hash = [0xa0, .. Hash];
            byte[] nothing = [0x80];
            byte[] leaf63 = List([0x20], [5]);
            byte[] Branch(params byte[][] first) => List([.. first, .. Enumerable.Repeat(nothing, 17 - first.Length)]);
            return new()
            {
                { "one child", 0, Branch(hash), Branch(hash, hash) },
                {
                    "a value in a branch", 0, List([hash, hash, .. Enumerable.Repeat(nothing, 14), [5]]),
                    Branch(hash, nothing, hash)
                },
                { "sixteen items", 0, List([hash, hash, .. Enumerable.Repeat(nothing, 14)]), Branch(hash, hash) },
                { "a hash of 31 bytes", 0, Branch(hash, [0x9f, .. Hash[..31]]), Branch(hash, hash) },
                { "a leaf that ends early", 63, List([0x20], [5]), List([0x35], [5]) },
                { "a leaf without value", 64, List([0x20], nothing), List([0x20], [5]) },
                { "a leaf with a list", 64, List([0x20], [0xc1, 5]), List([0x20], [5]) },
                { "a nibble in an even path", 62, List([0x82, 0x21, 0x11], [5]), List([0x82, 0x20, 0x11], [5]) },
                { "an unknown flag", 63, List([0x45], [5]), List([0x35], [5]) },
                { "an extension without path", 5, List([0x00], hash), List([0x11], hash) },
                { "an extension to the end", 63, List([0x11], hash), List([0x11], hash)[..0] },
                { "an extension to nothing", 5, List([0x11], nothing), List([0x11], hash) },
                { "an extension to a leaf", 63 - 1, List([0x11], List([0x35], [5])), List([0x11], Branch(leaf63, leaf63)) },
                { "a child at the wrong depth", 62, Branch(leaf63, leaf63), Branch(List([0x35], [5]), List([0x35], [5])) },
            };
        }
    }

    [Theory]
    [MemberData(nameof(OddNodes))]
    public void Non_canonical_nodes_are_rejected(string what, int depth, byte[] odd, byte[] valid)
    {
        Assert.False(TrieNodeView.TryRead(odd, depth, out _), what);
        Assert.True(valid.Length == 0 || TrieNodeView.TryRead(valid, depth, out _), $"the counterpart of {what}");
    }

    [Fact]
    public void Account_round_trips_and_every_truncation_is_rejected()
    {
        Random random = Seeds.Create(3);
        Span<byte> target = stackalloc byte[StateAccount.SizeMax];
        for (int i = 0; i < 300; i++)
        {
            UInt256 balance = UInt256.ReadBigEndian(random.NextBytes(random.Next(33)));
            ulong nonce = (ulong)random.NextInt64() >> random.Next(64);
            StateAccount account = new(nonce, balance, new Hash32(random.NextBytes(32)), new Hash32(random.NextBytes(32)));
            ReadOnlySpan<byte> written = target[..account.Write(target)];
            Assert.True(StateAccount.TryRead(written, out StateAccount read));
            Assert.Equal(account, read);
            for (int length = 0; length < written.Length; length++) Assert.False(StateAccount.TryRead(written[..length], out _));
        }
    }

    [Fact]
    public void Code_key_differs_from_the_hash_and_is_its_own_inverse()
    {
        Hash32 hash = new(Hash);
        Assert.NotEqual(hash, StateAccount.CodeKey(hash));
        Assert.Equal(hash, StateAccount.CodeKey(StateAccount.CodeKey(hash)));
    }

    private static byte[] List(params byte[][] items)
    {
        byte[] body = [.. items.SelectMany(i => i)];
        return body.Length < 56 ? [(byte)(0xc0 + body.Length), .. body]
            : body.Length < 256 ? [0xf8, (byte)body.Length, .. body]
            : [0xf9, (byte)(body.Length >> 8), (byte)body.Length, .. body];
    }
}
