using System.Globalization;
using System.Text.Json;

namespace OpSync.Codec.Json;

/// <summary>
/// Reads values from untrusted JSON. Treats a value of the wrong kind as missing and, unlike the members of
/// <see cref="JsonElement"/>, never throws.
/// </summary>
public static class JsonValues
{
    /// <summary>A member of an object; an undefined value if there is none, or no object.</summary>
    public static JsonElement Member(this JsonElement json, string name) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out JsonElement value) ? value : default;

    /// <summary>Returns the string value, or null.</summary>
    public static string? Text(this JsonElement json) => json.ValueKind == JsonValueKind.String ? json.GetString() : null;

    /// <summary>
    /// Returns a non-negative integer, or null. Accepts a JSON number, a decimal string, or a hex string with 0x.
    /// </summary>
    public static ulong? Number(this JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Number => json.TryGetUInt64(out ulong number) ? number : null,
        JsonValueKind.String when json.GetString() is ['0', 'x' or 'X', .. var digits] =>
            ulong.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong hex) ? hex : null,
        JsonValueKind.String =>
            ulong.TryParse(json.GetString(), NumberStyles.None, CultureInfo.InvariantCulture, out ulong text) ? text : null,
        _ => null,
    };

    /// <summary>The items of a list; none if it is no list.</summary>
    public static IEnumerable<JsonElement> Items(this JsonElement json) =>
        json.ValueKind == JsonValueKind.Array ? json.EnumerateArray() : [];
}
