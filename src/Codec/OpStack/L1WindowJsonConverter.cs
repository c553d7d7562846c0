using System.Text.Json;
using System.Text.Json.Serialization;

namespace OpSync.Codec.OpStack;

/// <summary>
/// Reads a number of L1 blocks from a rollup config. These keys do not affect block validation, so an unexpected format does not
/// invalidate the file.
/// </summary>
internal sealed class L1WindowJsonConverter : JsonConverter<ulong?>
{
    private static readonly string[] Parts = ["da_challenge_window", "da_resolve_window"];

    /// <summary>Maximum window in blocks, equivalent to many years.</summary>
    private const ulong Max = 100_000_000;

    public override ulong? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        JsonElement value = JsonElement.ParseValue(ref reader);
        if (value.ValueKind != JsonValueKind.Object) return Number(value);
        ulong sum = 0;
        foreach (string part in Parts) sum += value.TryGetProperty(part, out JsonElement window) ? Number(window) ?? 0 : 0;
        return sum;
    }

    public override void Write(Utf8JsonWriter writer, ulong? value, JsonSerializerOptions options) =>
        writer.WriteNumberValue(value!.Value);

    private static ulong? Number(JsonElement value) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetUInt64(out ulong number) ? Math.Min(number, Max) : null;
}
