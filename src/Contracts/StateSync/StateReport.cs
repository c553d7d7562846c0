using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;

namespace OpSync.Contracts.StateSync;

/// <summary>Sync status of a block's world state.</summary>
/// <remarks>
/// Sent between grains and served as JSON, like <see cref="RangeReport"/>. The statistics cover the current activation, or the
/// last one if the fetch has ended.
/// </remarks>
[GenerateSerializer, Immutable, Alias("opsync.state-report")]
public sealed record StateReport
{
    /// <summary>The block that the state belongs to.</summary>
    [Id(0), JsonIgnore] public BlockId Block { get; init; }

    /// <summary>Block height.</summary>
    [JsonRequired] public ulong Number { get => Block.Number; init => Block = Block with { Number = value }; }

    /// <summary>Block hash.</summary>
    [JsonRequired] public Hash32 Hash { get => Block.Hash; init => Block = Block with { Hash = value }; }

    /// <summary>State root in the block header.</summary>
    [Id(1), JsonPropertyName("stateRoot")] public required Hash32 Root { get; init; }

    /// <summary>Current status.</summary>
    [AllowedValues("running", "complete", "failed", "superseded", "cancelled")]
    [Id(2), JsonConverter(typeof(EnumText<StateSyncState>))] public required StateSyncState State { get; init; }

    /// <summary>Fraction of the state that is stored, 0 to 1.</summary>
    [Id(4), JsonRequired, JsonPropertyName("share")] public double ShareDone { get; init => field = Math.Round(value, 4); }

    /// <summary>Number of trie nodes and code items that the fetch has stored.</summary>
    [Id(5), JsonRequired, JsonPropertyName("items")] public long Stored { get; init; }

    /// <summary>Size of the stored items in bytes.</summary>
    [Id(6), JsonRequired, JsonPropertyName("bytes")] public long StoredBytes { get; init; }

    /// <summary>Bytes received, including unneeded data.</summary>
    [Id(7), JsonRequired] public long FetchedBytes { get; init; }

    /// <summary>Trie nodes and code items per second, smoothed over the last few seconds.</summary>
    [Id(8), JsonRequired] public double ItemsPerSecond { get; init => field = Math.Round(value, 1); }

    /// <summary>The same rate in bytes per second.</summary>
    [Id(9), JsonRequired] public double BytesPerSecond { get; init => field = Math.Round(value); }

    /// <summary>Lower estimate of the remaining time; null if unknown.</summary>
    [Id(10), JsonIgnore] public TimeSpan? TimeLeftLow { get; init; }

    /// <summary>Upper estimate of the remaining time; null if unknown.</summary>
    [Id(11), JsonIgnore] public TimeSpan? TimeLeftHigh { get; init; }

    /// <summary>Reason why the remaining time cannot be estimated; empty if it can.</summary>
    [Id(12), JsonIgnore] public string TimeLeftUnknown { get; init; } = "";

    /// <summary>Estimated range of the remaining time, or the reason why there is no estimate.</summary>
    [JsonRequired]
    public TimeLeftReport TimeLeft
    {
        get => TimeLeftReport.Of(TimeLeftLow, TimeLeftHigh, TimeLeftUnknown);
        init => (TimeLeftLow, TimeLeftHigh, TimeLeftUnknown) = value.ToSpans();
    }

    /// <summary>Whether the fetch is gaining on the chain, based on the root changes so far; null if unknown.</summary>
    [Id(13), JsonRequired] public bool? Converges { get; init; }

    /// <summary>Number of current data sources.</summary>
    [Id(14), JsonRequired] public int Sources { get; init; }

    /// <summary>Number of in-flight requests.</summary>
    [Id(15), JsonIgnore] public int InFlight { get; init; }

    /// <summary>When the state was requested; null if it was imported.</summary>
    [Id(16), JsonRequired] public DateTimeOffset? Began { get; init; }

    /// <summary>When it ended, or null.</summary>
    [Id(17), JsonRequired] public DateTimeOffset? Ended { get; init; }

    /// <summary>True if the state was fetched automatically because the chain's latest states are followed.</summary>
    [Id(18), JsonPropertyName("followed")] public bool IsFollowed { get; init; }

    /// <summary>
    /// The owners: names of the tokens that requested the state and have not withdrawn. An empty name is a caller without a
    /// token. Absent for a followed or imported state, and if they were not recorded.
    /// </summary>
    [Id(19), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string[]? PostedBy { get; init; }

    /// <summary>True if the only obstacle is that none of the connected data sources has the requested state.</summary>
    [Id(20), JsonIgnore] public bool IsUnserved { get; init; }

    /// <see cref="Note"/>, or an empty string.
    [Id(3), JsonIgnore] public string Text { get; init; } = "";

    /// <summary>Reason why the fetch ended, is stalled or is slow; or null.</summary>
    public string? Note { get => Text.Length > 0 ? Text : null; init => Text = value ?? ""; }
}
