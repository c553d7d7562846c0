using System.Globalization;
using System.Text.Json;

namespace OpSync.Hosting.Configuration;

/// <summary>Lenient parsing of hand-written JSON files and of number formats produced by common tools.</summary>
internal static class JsonText
{
    /// <summary>Parser options that allow comments and trailing commas.</summary>
    public static JsonDocumentOptions Options { get; } =
        new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, MaxDepth = 16 };

    /// <summary>Describes a JSON parse error, phrased to follow the file name.</summary>
    public static string Explain(JsonException fault) => fault.LineNumber is { } line
        ? $"is not JSON, line {line + 1}: {fault.Message.Split('.')[0]}"
        : $"names something twice: {fault.Message.Split('.')[0]}";

    /// <summary>
    /// Normalizes an integer to plain digits, or returns null. Spreadsheets write 12 as 12.0, and Kubernetes templates write
    /// 1764691201 as 1.764691201e+09.
    /// </summary>
    public static string? WholeNumber(string text) =>
        decimal.TryParse(
            text, NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent, CultureInfo.InvariantCulture, out decimal number)
            && decimal.IsInteger(number)
            ? number.ToString("0", CultureInfo.InvariantCulture)
            : null;

    /// <summary>
    /// Rewrites a document whose numbers are all integers as strict JSON: no comments, and numbers as plain digits.
    /// </summary>
    public static byte[] ToStrict(JsonElement root)
    {
        using MemoryStream target = new();
        using (Utf8JsonWriter writer = new(target)) Write(writer, root);
        return target.ToArray();
    }

    private static void Write(Utf8JsonWriter writer, JsonElement element)
    {
        switch (element.ValueKind)
        {
            case JsonValueKind.Object:
                writer.WriteStartObject();
                foreach (JsonProperty property in element.EnumerateObject())
                {
                    writer.WritePropertyName(property.Name);
                    Write(writer, property.Value);
                }

                writer.WriteEndObject();
                break;
            case JsonValueKind.Array:
                writer.WriteStartArray();
                foreach (JsonElement item in element.EnumerateArray()) Write(writer, item);
                writer.WriteEndArray();
                break;
            case JsonValueKind.Number or JsonValueKind.String when WholeNumber(element.ToString()) is { } digits:
                writer.WriteRawValue(digits);
                break;
            default:
                element.WriteTo(writer);
                break;
        }
    }
}
