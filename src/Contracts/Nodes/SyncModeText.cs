using System.Text.Json;
using System.Text.Json.Serialization;

namespace OpSync.Contracts.Nodes;

/// <summary>The ways to sync by the names that op-node has for them.</summary>
public sealed class SyncModeText : JsonConverter<NodeSyncMode>
{
    /// <summary>The name of a way.</summary>
    public static string Format(NodeSyncMode mode) => mode == NodeSyncMode.ExecutionLayer ? "execution-layer" : "consensus-layer";

    /// <summary>The way of a name, or null.</summary>
    public static NodeSyncMode? Find(string? name) => name switch
    {
        "consensus-layer" => NodeSyncMode.ConsensusLayer,
        "execution-layer" => NodeSyncMode.ExecutionLayer,
        _ => null,
    };

    /// <summary>Reads a name.</summary>
    public override NodeSyncMode Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Find(reader.GetString()) ?? throw new JsonException("This is no way to sync.");

    /// <summary>Writes the name.</summary>
    public override void Write(Utf8JsonWriter writer, NodeSyncMode value, JsonSerializerOptions options) =>
        writer.WriteStringValue(Format(value));
}
