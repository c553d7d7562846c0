using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Reference;

/// <summary>A node of a trie whose keys have 64 nibbles, by the yellow paper's appendices C and D.</summary>
internal static class SlowTrieNode
{
    /// <summary>
    /// Returns a node's children and values as <c>path=hash</c> and <c>path:value</c>. Null if the node is invalid at this depth.
    /// </summary>
    public static List<string>? Read(byte[] bytes, int depth) =>
        bytes.Length <= 532 && SlowRlp.Decode(bytes) is List<object> items ? Read(items, depth, "") : null;

    private static List<string>? Read(List<object> items, int depth, string above)
    {
        if (items.Count == 17) return Branch(items, depth, above);
        if (items.Count != 2 || items[0] is not byte[] { Length: > 0 } compact) return null;
        string digits = Convert.ToHexStringLower(compact);
        if (digits[0] > '3' || (digits[0] is '0' or '2' && digits[1] != '0')) return null;
        string path = digits[0] is '0' or '2' ? digits[2..] : digits[1..];
        int end = depth + path.Length;
        if (digits[0] >= '2')
        {
            if (end != 64 || items[1] is not byte[] { Length: > 0 } value) return null;
            return [$"{above}{path}:{Convert.ToHexStringLower(value)}"];
        }

        if (path.Length == 0 || end >= 64 || items[1] is List<object> { Count: not 17 } or byte[] { Length: 0 }) return null;
        return Child(items[1], end, above + path);
    }

    private static List<string>? Branch(List<object> items, int depth, string above)
    {
        if (depth >= 64 || items[16] is not byte[] { Length: 0 }) return null;
        if (items.Take(16).Count(i => i is not byte[] { Length: 0 }) < 2) return null;
        List<string> found = [];
        for (int i = 0; i < 16; i++)
        {
            if (Child(items[i], depth + 1, $"{above}{i:x}") is not { } below) return null;
            found.AddRange(below);
        }

        return found;
    }

    private static List<string>? Child(object item, int depth, string path) => item switch
    {
        byte[] { Length: 0 } => [],
        byte[] { Length: 32 } hash => [$"{path}={Convert.ToHexStringLower(hash)}"],
        List<object> node when SlowRlp.Encode(node).Length < 32 => Read(node, depth, path),
        _ => null,
    };
}
