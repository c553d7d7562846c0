using System.Text.Json;
using System.Text.Json.Serialization;

namespace OpSync.Codec.Primitives;

/// <summary>A hash in JSON: <c>0x</c> and 64 lower-case digits.</summary>
public sealed class Hash32JsonConverter : JsonConverter<Hash32>
{
    /// <inheritdoc/>
    public override Hash32 Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Hash32.TryParse(reader.GetString(), out Hash32 hash) ? hash : throw new JsonException("This is not a 32-byte hex hash.");

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, Hash32 value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.ToString());
}
