using System.Text.Json.Nodes;

namespace OpSync.SiloKit;

/// <summary>Answers as they come on a bad day: each value of a good one, in turn, is of another kind, out of range, or half a
/// character.</summary>
internal static class JsonMutations
{
    /// <summary>Text of an answer with half of a pair of characters, which JSON allows and no text can hold.</summary>
    public const string HalfCharacter = "\"\\ud83d\"";

    private const string Mark = "\"(odd)\"";

    private static readonly string[] s_values =
    [
        "null", "true", "7", "-1", "1.5", "1e400", "\"\"", "\"7\"", "\"0x\"", "\"0x7\"", HalfCharacter, "[]", "[7]", "{}",
        "{\"\\ud83d\":7}",
    ];

    /// <summary>All variants of an answer, the answer itself first.</summary>
    public static IEnumerable<string> Variants(string good)
    {
        yield return good;
        foreach (string odd in s_values) yield return odd;
        JsonNode root = JsonNode.Parse(good)!;
        foreach (string marked in MarkEach(root, root))
        {
            foreach (string odd in s_values) yield return marked.Replace(Mark, odd, StringComparison.Ordinal);
        }
    }

    /// <summary>The whole answer once for each value in it, with a mark in that value's place.</summary>
    private static IEnumerable<string> MarkEach(JsonNode root, JsonNode within)
    {
        if (within is JsonObject members)
        {
            foreach ((string name, JsonNode? value) in members.ToArray())
            {
                members[name] = JsonNode.Parse(Mark);
                yield return root.ToJsonString();
                members[name] = value;
                if (value is null) continue;
                foreach (string marked in MarkEach(root, value)) yield return marked;
            }
        }
        else if (within is JsonArray items)
        {
            for (int i = 0; i < items.Count; i++)
            {
                JsonNode? value = items[i];
                items[i] = JsonNode.Parse(Mark);
                yield return root.ToJsonString();
                items[i] = value;
                if (value is null) continue;
                foreach (string marked in MarkEach(root, value)) yield return marked;
            }
        }
    }
}
