using System.Text.Json.Nodes;

namespace OpSync.SiloKit;

/// <summary>
/// Generates malformed responses by replacing each value of a valid one with a wrong type, an out-of-range value or a lone
/// surrogate.
/// </summary>
internal static class JsonMutations
{
    /// <summary>A JSON string with a lone surrogate, which JSON allows but is not valid Unicode.</summary>
    public const string HalfCharacter = "\"\\ud83d\"";

    private const string Mark = "\"(odd)\"";

    private static readonly string[] Values =
    [
        "null", "true", "7", "-1", "1.5", "1e400", "\"\"", "\"7\"", "\"0x\"", "\"0x7\"", HalfCharacter, "[]", "[7]", "{}",
        "{\"\\ud83d\":7}",
    ];

    /// <summary>Returns all variants of a response, starting with the original.</summary>
    public static IEnumerable<string> Variants(string good)
    {
        yield return good;
        foreach (string odd in Values) yield return odd;
        JsonNode root = JsonNode.Parse(good)!;
        foreach (string marked in MarkEach(root, root))
        {
            foreach (string odd in Values) yield return marked.Replace(Mark, odd, StringComparison.Ordinal);
        }
    }

    /// <summary>Returns the whole response once per value, with a placeholder substituted for that value.</summary>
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
