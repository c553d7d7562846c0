using System.Text.Json.Serialization;

namespace OpSync.Contracts.Monitoring;

/// <summary>The backfill work of one silo.</summary>
/// <param name="Ranges">Open ranges that the silo runs, including automatic ones and the chunks of streams.</param>
/// <param name="Peers">Connected peers and other data sources to which the silo sends the cluster's requests.</param>
/// <param name="BlocksPerSecond">
/// Blocks that the silo has received from them for any range, over the last 3 s. Null until a new download has a rate.
/// </param>
/// <param name="BytesPerSecond">Bytes of those blocks per second.</param>
[GenerateSerializer, Immutable, Alias("opsync.silo-activity")]
public sealed record SiloActivity(
    [property: Id(0)] int Ranges, [property: Id(1)] int Peers,
    [property: Id(2), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] double? BlocksPerSecond = null,
    [property: Id(3), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] double? BytesPerSecond = null);
