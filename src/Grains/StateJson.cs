using System.Text.Json.Serialization;
using OpSync.Grains.Documents;
using OpSync.Grains.Heads;
using OpSync.Grains.Monitoring;
using OpSync.Grains.Nodes;
using OpSync.Grains.Peers;
using OpSync.Grains.Ranges;
using OpSync.Grains.StateSync;
using OpSync.Grains.Storing;

namespace OpSync.Grains;

/// <summary>The JSON of every persisted state, generated at build time.</summary>
[JsonSourceGenerationOptions(WriteIndented = false, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(PeerDocument))]
[JsonSerializable(typeof(PrunerDocument))]
[JsonSerializable(typeof(RangeDocument))]
[JsonSerializable(typeof(ChainDocument))]
[JsonSerializable(typeof(ClusterDocument))]
[JsonSerializable(typeof(HeadDocument))]
[JsonSerializable(typeof(TargetsDocument))]
[JsonSerializable(typeof(StatesDocument))]
[JsonSerializable(typeof(NodeDocument))]
[JsonSerializable(typeof(NodeRegistryDocument))]
[JsonSerializable(typeof(FleetDocument))]
[JsonSerializable(typeof(PairDocument))]
[JsonSerializable(typeof(HealthMonitorDocument))]
[JsonSerializable(typeof(HistoryDocument))]
[JsonSerializable(typeof(SealedDocument))]
internal sealed partial class StateJson : JsonSerializerContext;
