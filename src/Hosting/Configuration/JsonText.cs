using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace OpSync.Hosting.Configuration;

/// <summary>Lenient parsing of hand-written JSON files and of number formats produced by common tools.</summary>
internal static partial class JsonText
{
    /// <summary>Parser options that allow comments and trailing commas.</summary>
    public static JsonDocumentOptions Options { get; } =
        new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, MaxDepth = 16 };

    /// <summary>
    /// Describes a JSON parse error, phrased to follow the file name. Never quotes a value, which may be secret.
    /// </summary>
    public static string Explain(JsonException fault, ReadOnlySpan<byte> text)
    {
        string reason = fault.Message.Split('.')[0];
        if (fault.LineNumber is not { } line) return $"has a duplicate key: {reason}";
        if (OtherFormat().IsMatch(Encoding.UTF8.GetString(text))) return "is not JSON: the file must be JSON, not YAML or TOML";
        if (fault.Message.Contains("is invalid after a value", StringComparison.Ordinal)
            && reason is ['\'', '"' or '{' or '[', ..])
        {
            reason = "missing comma";
        }
        else if (fault.Message.Contains("invalid JSON literal", StringComparison.Ordinal))
        {
            reason = "text must be in double quotes";
        }

        return $"is not JSON, line {line + 1}: {reason}";
    }

    /// <summary>Matches a first line of YAML or TOML, after any comments: a document marker, a key or a table header.</summary>
    [GeneratedRegex(@"\A\s*(?>#.*\s*)*(---|[\w.-]+\s*[:=]|\[\[?[A-Za-z][\w.-]*\])")]
    private static partial Regex OtherFormat();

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
