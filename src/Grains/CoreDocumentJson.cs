using System.Text.Json.Serialization;
using OpSync.Grains.Documents;
using OpSync.Grains.Peers;
using OpSync.Grains.Ranges;
using OpSync.Grains.Storing;

namespace OpSync.Grains;

/// <summary>The JSON of the core's grain documents, generated at build time.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(PeerDocument))]
[JsonSerializable(typeof(PrunerDocument))]
[JsonSerializable(typeof(RangeDocument))]
[JsonSerializable(typeof(ChainDocument))]
[JsonSerializable(typeof(ClusterDocument))]
[JsonSerializable(typeof(TargetsDocument))]
[JsonSerializable(typeof(SealedDocument))]
internal sealed partial class CoreDocumentJson : JsonSerializerContext;
