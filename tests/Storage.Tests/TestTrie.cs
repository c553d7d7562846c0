using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Tests;

/// <summary>Minimal trie items that reference others: a node is a number followed by its children's hashes.</summary>
internal static class TestTrie
{
    /// <summary>Roots at the end of <see cref="Random"/>.</summary>
    public const int RootCount = 5;

    private const int NumberLength = 8;

    public static TrieItem Node(long number, params IEnumerable<Hash32> below) => Item(
        TrieItemKind.Node, [.. BitConverter.GetBytes(number), .. below.SelectMany(h => h.ToArray())]);

    public static TrieItem Item(TrieItemKind kind, byte[] bytes) => new(Keccak256.Hash(bytes), bytes, kind);

    public static IReadOnlyList<Hash32> Below(ReadOnlyMemory<byte> node) =>
        [.. Enumerable.Range(0, (node.Length - NumberLength) / Hash32.Size).Select(i => HashAt(node.Span, i))];

    public static StateRoot Root(ulong number, TrieItem node) => new(new BlockId(number, Node((long)number).Hash), node.Hash);

    /// <summary>
    /// Generates interleaved, mostly disjoint tries with their roots at the end. One item in ten is code and one in ten a
    /// preimage. Over a third are unreachable from any root.
    /// </summary>
    public static TrieItem[] Random(int count, int seed)
    {
        const int reach = 60 * RootCount, belowMax = 3, belowRoot = 12, kinds = 10, strayOneIn = 20;
        Random random = new(seed);
        TrieItem[] items = new TrieItem[count];
        for (int i = 0; i < count; i++)
        {
            int number = i, below = i >= count - RootCount ? belowRoot : random.Next(1, belowMax + 1);
            items[i] = below == belowRoot ? Node(i, Pick(below)) : random.Next(kinds) switch
            {
                0 => Item(TrieItemKind.Code, [.. Enumerable.Repeat((byte)0xfe, random.Next(2_000)), .. BitConverter.GetBytes(i)]),
                1 => Item(TrieItemKind.Preimage, [.. BitConverter.GetBytes(i), .. new byte[16]]),
                _ => Node(i, Pick(below)),
            };

            IEnumerable<Hash32> Pick(int some) => Enumerable.Range(0, some)
                .Select(_ => random.Next(strayOneIn) == 0 ? random.Next(1, reach) : RootCount * random.Next(1, reach / RootCount))
                .Where(back => back <= number).Select(back => items[number - back].Hash);
        }
        return items;
    }

    /// <summary>Returns the items reachable from some roots, by a simple search. Preimages are always included.</summary>
    public static HashSet<Hash32> Needed(IReadOnlyList<TrieItem> items, params IEnumerable<Hash32> roots)
    {
        Dictionary<Hash32, TrieItem> all = items.ToDictionary(i => i.Hash);
        HashSet<Hash32> needed = [.. items.Where(i => i.Kind == TrieItemKind.Preimage).Select(i => i.Hash)];
        Stack<Hash32> open = new(roots);
        while (open.TryPop(out Hash32 hash))
        {
            if (!needed.Add(hash) || all[hash].Kind != TrieItemKind.Node) continue;
            foreach (Hash32 next in Below(all[hash].Bytes)) open.Push(next);
        }
        return needed;
    }

    private static Hash32 HashAt(ReadOnlySpan<byte> node, int index) =>
        new(node.Slice(NumberLength + (index * Hash32.Size), Hash32.Size));
}
