using System.Text.Json.Serialization;
using OpSync.Modules.Health.History;
using OpSync.Modules.Health.Monitoring;

namespace OpSync.Modules.Health;

/// <summary>The JSON of this module's grain documents, generated at build time.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(HealthMonitorDocument))]
[JsonSerializable(typeof(HistoryDocument))]
internal sealed partial class HealthDocumentJson : JsonSerializerContext;
