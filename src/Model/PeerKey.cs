using System.Text.Json;
using System.Text.Json.Serialization;

namespace OpSync.Model;

/// <summary>Identifies a peer in the sync logic: its canonical base58 peer ID, or an <see cref="EndpointKey"/>.</summary>
/// <param name="Value">The key string, which the sync logic treats as opaque.</param>
[JsonConverter(typeof(PeerKeyJsonConverter))]
public readonly record struct PeerKey(string Value) : IComparable<PeerKey>
{
    /// <summary>True for an RPC endpoint or a node of the fleet.</summary>
    public bool IsRpc => EndpointKey.Is(Value) || NodeSourceKey.Is(Value);

    /// <summary>Compares the key strings ordinally.</summary>
    public int CompareTo(PeerKey other) => string.CompareOrdinal(Value, other.Value);

    /// <summary>Returns the key string.</summary>
    public override string ToString() => Value;
}

/// <summary>Serializes a peer key as a JSON string.</summary>
public sealed class PeerKeyJsonConverter : JsonConverter<PeerKey>
{
    /// <inheritdoc/>
    public override PeerKey Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        new(reader.GetString()!);

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, PeerKey value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.Value);
}
