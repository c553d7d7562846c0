using System.Text.Json.Serialization;
using OpSync.Modules.State.Syncing;

namespace OpSync.Modules.State;

/// <summary>The JSON of this module's grain documents, generated at build time.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(StatesDocument))]
internal sealed partial class StateDocumentJson : JsonSerializerContext;
