using System.Text.Json;
using System.Text.Json.Serialization;

namespace OpSync.Contracts;

/// <summary>Converts enum values to and from camel-case JSON strings such as <c>anchorMismatch</c>.</summary>
/// <typeparam name="T">The enum.</typeparam>
public sealed class EnumText<T> : JsonConverter<T>
    where T : struct, Enum
{
    /// <summary>Returns the JSON name of a value.</summary>
    public static string Of(T value) => JsonNamingPolicy.CamelCase.ConvertName(value.ToString());

    /// <summary>Reads a name. An unknown name from a newer version maps to an undefined enum value.</summary>
    public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Enum.TryParse(reader.GetString(), ignoreCase: true, out T value) ? value : (T)Enum.ToObject(typeof(T), byte.MaxValue);

    /// <summary>Writes the name.</summary>
    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
        writer.WriteStringValue(Of(value));
}
