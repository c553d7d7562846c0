using System.Text.Json.Serialization;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.Following;

/// <summary>The JSON of the state that a head grain takes to another silo. A changed format needs a new key there.</summary>
[JsonSerializable(typeof(Dictionary<string, InferenceState>), TypeInfoPropertyName = "Inference")]
internal sealed partial class MigrationJson : JsonSerializerContext;
