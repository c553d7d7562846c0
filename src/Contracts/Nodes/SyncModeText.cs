using System.Text.Json;
using System.Text.Json.Serialization;

namespace OpSync.Contracts.Nodes;

/// <summary>Converts sync modes to and from the names that op-node uses.</summary>
public sealed class SyncModeText : JsonConverter<NodeSyncMode>
{
    /// <summary>Returns the name of a sync mode.</summary>
    public static string Format(NodeSyncMode mode) => mode == NodeSyncMode.ExecutionLayer ? "execution-layer" : "consensus-layer";

    /// <summary>Returns the sync mode with the given name, or null.</summary>
    public static NodeSyncMode? Find(string? name) => name switch
    {
        "consensus-layer" => NodeSyncMode.ConsensusLayer,
        "execution-layer" => NodeSyncMode.ExecutionLayer,
        _ => null,
    };

    /// <summary>Reads a name.</summary>
    public override NodeSyncMode Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Find(reader.GetString()) ?? throw new JsonException("Invalid sync mode.");

    /// <summary>Writes the name.</summary>
    public override void Write(Utf8JsonWriter writer, NodeSyncMode value, JsonSerializerOptions options) =>
        writer.WriteStringValue(Format(value));
}
