using System.Text.Json.Serialization;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Fleet.Pair;
using OpSync.Modules.Fleet.Restarts;

namespace OpSync.Modules.Fleet;

/// <summary>The JSON of this module's grain documents, generated at build time.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(NodeDocument))]
[JsonSerializable(typeof(NodeRegistryDocument))]
[JsonSerializable(typeof(FleetDocument))]
[JsonSerializable(typeof(PairDocument))]
internal sealed partial class FleetDocumentJson : JsonSerializerContext;
