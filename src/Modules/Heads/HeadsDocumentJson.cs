using System.Text.Json.Serialization;
using OpSync.Modules.Heads.Following;

namespace OpSync.Modules.Heads;

/// <summary>The JSON of this module's grain documents, generated at build time.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(HeadDocument))]
internal sealed partial class HeadsDocumentJson : JsonSerializerContext;
