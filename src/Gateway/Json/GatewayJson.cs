using System.Text.Json.Serialization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Contracts.StateSync;
using OpSync.Contracts.Storing;

namespace OpSync.Gateway.Json;

/// <summary>The JSON of the REST interface, generated at build time. Names are part of the public interface.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    NumberHandling = JsonNumberHandling.Strict,
    RespectNullableAnnotations = true,
    MaxDepth = DepthMax)]
[JsonSerializable(typeof(ProblemJson))]
[JsonSerializable(typeof(StoreReport))]
[JsonSerializable(typeof(PrunePostJson))]
[JsonSerializable(typeof(PruneJson))]
[JsonSerializable(typeof(PageJson<ChainJson>), TypeInfoPropertyName = "ChainPage")]
[JsonSerializable(typeof(PageJson<AnchorJson>), TypeInfoPropertyName = "AnchorPage")]
[JsonSerializable(typeof(PageJson<RangeReport>), TypeInfoPropertyName = "RangePage")]
[JsonSerializable(typeof(PageJson<StreamReport>), TypeInfoPropertyName = "StreamPage")]
[JsonSerializable(typeof(PageJson<TargetJson>), TypeInfoPropertyName = "TargetPage")]
[JsonSerializable(typeof(PageJson<StateReport>), TypeInfoPropertyName = "StatePage")]
[JsonSerializable(typeof(PageJson<PeerReport>), TypeInfoPropertyName = "PeerPage")]
[JsonSerializable(typeof(PageJson<SiloPeerJson>), TypeInfoPropertyName = "SiloPeerPage")]
[JsonSerializable(typeof(PageJson<NodeReport>), TypeInfoPropertyName = "NodePage")]
[JsonSerializable(typeof(PageJson<BlockedJson>), TypeInfoPropertyName = "BlockedPage")]
[JsonSerializable(typeof(PageJson<Incident>), TypeInfoPropertyName = "IncidentPage")]
[JsonSerializable(typeof(PageJson<CheckReport>), TypeInfoPropertyName = "CheckPage")]
[JsonSerializable(typeof(PairFingerprints))]
[JsonSerializable(typeof(HealthSummary))]
[JsonSerializable(typeof(HistoryReport))]
[JsonSerializable(typeof(BlockPostJson))]
[JsonSerializable(typeof(ChainDetailJson))]
[JsonSerializable(typeof(AnchorJson))]
[JsonSerializable(typeof(RangePostJson))]
[JsonSerializable(typeof(RangeReport))]
[JsonSerializable(typeof(TargetPostJson))]
[JsonSerializable(typeof(TargetJson))]
[JsonSerializable(typeof(StatePostJson))]
[JsonSerializable(typeof(StateReport))]
[JsonSerializable(typeof(PeerPostJson))]
[JsonSerializable(typeof(PeerReport))]
[JsonSerializable(typeof(NodePostJson))]
[JsonSerializable(typeof(NodeEditJson))]
[JsonSerializable(typeof(NodeSettingsJson))]
[JsonSerializable(typeof(NodeHealthJson))]
[JsonSerializable(typeof(NodeReport))]
[JsonSerializable(typeof(RollingRestartPost))]
[JsonSerializable(typeof(RollingRestartStepPost))]
[JsonSerializable(typeof(RollingRestartReport))]
[JsonSerializable(typeof(PairSyncMessage))]
[JsonSerializable(typeof(PairHeartbeat))]
[JsonSerializable(typeof(GoneJson))]
[JsonSerializable(typeof(HeartbeatJson))]
[JsonSerializable(typeof(StatusJson))]
[JsonSerializable(typeof(HealthJson))]
[JsonSerializable(typeof(HeaderJson))]
[JsonSerializable(typeof(ReorganisationJson))]
internal sealed partial class GatewayJson : JsonSerializerContext
{
    /// <summary>Maximum JSON nesting depth. No request body of this API exceeds 3.</summary>
    public const int DepthMax = 16;
}
