using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using OpSync.Gateway.Json;

namespace OpSync.Gateway.Heights;

/// <summary>Reads a posted height as a number or as a string, such as the "0x4b0" of JSON-RPC. Writes a number.</summary>
internal sealed class HeightJsonConverter : JsonConverter<ulong>
{
    /// <summary>The request bodies whose 64-bit members are heights.</summary>
    private static readonly Type[] Bodies =
        [typeof(RangePostJson), typeof(TargetPostJson), typeof(PrunePostJson), typeof(AnchorJson), typeof(BlockIdJson)];

    /// <summary>Assigns the converter to the heights of a request body, and ignores any other type.</summary>
    public static void Apply(JsonTypeInfo type)
    {
        if (!Bodies.Contains(type.Type)) return;
        JsonTypeInfo<ulong> height = JsonMetadataServices.CreateValueInfo<ulong>(type.Options, new HeightJsonConverter());
        foreach (JsonPropertyInfo member in type.Properties)
        {
            if (member.PropertyType == typeof(ulong)) member.CustomConverter = height.Converter;
            if (member.PropertyType == typeof(ulong?)) member.CustomConverter = JsonMetadataServices.GetNullableConverter(height);
        }
    }

    public override ulong Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.TokenType == JsonTokenType.String
            ? HeightParser.ParseNumber(reader.GetString()) ?? throw new JsonException($"Expected {HeightParser.NumberFormats}.")
            : reader.GetUInt64();

    public override void Write(Utf8JsonWriter writer, ulong value, JsonSerializerOptions options) =>
        writer.WriteNumberValue(value);
}
