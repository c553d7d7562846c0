using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Fuzz.Kit;
using OpSync.Fuzz.Reference;
using OpSync.TestKit;

namespace OpSync.Fuzz.Targets;

/// <summary>A state trie node, prefixed by one byte for its depth.</summary>
internal sealed class TrieNodeTarget : FuzzTarget
{
    public override string Name => "trie-node";

    public override int SizeMax => 1_024;

    public override byte[] Generate(Random random)
    {
        // Keys that share most of their nibbles produce small nodes, which are embedded in their parents.
        SortedSet<Hash32> keys = [];
        byte[] key = random.NextBytes(Hash32.Size);
        int from = random.Next(Hash32.Size);
        for (int count = random.Next(1, 20); count > 0; count--)
        {
            random.NextBytes(key.AsSpan(random.Next(from, Hash32.Size)));
            keys.Add(new Hash32(key));
        }

        List<byte[]> nodes = [];
        StateTrieBuilder builder = new((in Hash32 _, ReadOnlySpan<byte> node) => nodes.Add(node.ToArray()));
        foreach (Hash32 one in keys) builder.Add(one, random.NextBytes(random.Next(1, random.Next(3) == 0 ? 110 : 4)));
        builder.Finish();
        byte[] chosen = nodes[random.Next(nodes.Count)];
        int depth = Enumerable.Range(0, 65).First(d => SlowTrieNode.Read(chosen, d) is not null);
        return [(byte)depth, .. chosen];
    }

    public override void Describe(ReadOnlySpan<byte> input, Structure structure)
    {
        for (int at = 1; at < input.Length;)
        {
            structure.Cut(at);
            int first = input[at], code = first >= 0xc0 ? first - 0xc0 : first - 0x80;
            structure.Number(at, 1, NumberForm.BigEndian);
            at += first < 0x80 ? 1 : code > 55 ? 1 + code - 55 : first >= 0xc0 ? 1 : 1 + code;
        }

        structure.Cut(input.Length);
    }

    public override Verdict Run(byte[] input)
    {
        if (input.Length == 0) return Verdict.Of(false, 0, 0);
        int depth = input[0];
        byte[] node = input[1..];
        List<string>? expected = SlowTrieNode.Read(node, depth);
        AllocationBound bound = AllocationBound.Start();
        bool isNode = TrieNodeView.TryRead(node, depth, out TrieNodeView view);
        bound.End(0);
        FuzzFailure.UnlessEqual(expected is not null, isNode, "slow reader and reader disagree:");
        if (!isNode) return Verdict.Of(false, 0, input.Length);
        List<string> found = [];
        Visit(view, depth, "", found);
        FuzzFailure.UnlessEqual(string.Join(' ', expected!), string.Join(' ', found), "what the node leads to:");
        return Verdict.Of(true, 1 + found.Count, input.Length);
    }

    private static void Visit(TrieNodeView view, int depth, string above, List<string> found)
    {
        for (int i = 0; i < view.PathLength; i++) above += $"{view.PathAt(i):x}";
        depth += view.PathLength;
        if (view.Kind == TrieNodeKind.Leaf) found.Add($"{above}:{Convert.ToHexStringLower(view.Value)}");
        if (view.Kind == TrieNodeKind.Extension) Follow(view.Child, depth, above, found);
        for (int i = 0; i < TrieNodeView.Radix && view.Kind == TrieNodeKind.Branch; i++)
            Follow(view.ChildAt(i), depth + 1, $"{above}{i:x}", found);
    }

    private static void Follow(TrieChild child, int depth, string path, List<string> found)
    {
        if (child.IsHash) found.Add($"{path}={Convert.ToHexStringLower(child.Hash.Bytes)}");
        else if (!child.IsEmpty)
        {
            bool isRead = TrieNodeView.TryRead(child.Embedded, depth, out TrieNodeView view);
            FuzzFailure.Unless(isRead, "a child that was read with its parent:", path);
            Visit(view, depth, path, found);
        }
    }
}
