using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;

namespace OpSync.Contracts.StateSync;

/// <summary>How the state of a block stands.</summary>
/// <remarks>For grains, and in JSON as <see cref="RangeReport"/> is. The figures are those of the running activation, and at the
/// end those of the last one.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.state-report")]
public sealed record StateReport
{
    /// <summary>The block whose state it is.</summary>
    [Id(0), JsonIgnore] public BlockId Block { get; init; }

    /// <summary>Height of its block.</summary>
    [JsonRequired] public ulong Number { get => Block.Number; init => Block = Block with { Number = value }; }

    /// <summary>Hash of its block.</summary>
    [JsonRequired] public Hash32 Hash { get => Block.Hash; init => Block = Block with { Hash = value }; }

    /// <summary>State root of its header.</summary>
    [Id(1), JsonPropertyName("stateRoot")] public required Hash32 Root { get; init; }

    /// <summary>Where it stands.</summary>
    [AllowedValues("running", "complete", "failed", "superseded", "cancelled")]
    [Id(2), JsonConverter(typeof(EnumText<StateSyncState>))] public required StateSyncState State { get; init; }

    /// <summary>Part of it that is here, 0 to 1.</summary>
    [Id(4), JsonRequired, JsonPropertyName("share")] public double ShareDone { get; init => field = Math.Round(value, 4); }

    /// <summary>Trie nodes and codes that the fetch has stored.</summary>
    [Id(5), JsonRequired, JsonPropertyName("items")] public long Stored { get; init; }

    /// <summary>Bytes of those.</summary>
    [Id(6), JsonRequired, JsonPropertyName("bytes")] public long StoredBytes { get; init; }

    /// <summary>Bytes that came, of use or not.</summary>
    [Id(7), JsonRequired] public long FetchedBytes { get; init; }

    /// <summary>Nodes and codes per second, smoothed over the last seconds.</summary>
    [Id(8), JsonRequired] public double ItemsPerSecond { get; init => field = Math.Round(value, 1); }

    /// <summary>Bytes of those per second.</summary>
    [Id(9), JsonRequired] public double BytesPerSecond { get; init => field = Math.Round(value); }

    /// <summary>Shortest likely time until it is done; null if nothing can be said.</summary>
    [Id(10), JsonIgnore] public TimeSpan? TimeLeftLow { get; init; }

    /// <summary>Longest likely time until it is done; null if nothing can be said.</summary>
    [Id(11), JsonIgnore] public TimeSpan? TimeLeftHigh { get; init; }

    /// <summary>Why nothing can be said about the time left; empty if something can.</summary>
    [Id(12), JsonIgnore] public string TimeLeftUnknown { get; init; } = "";

    /// <summary>Time left, as a range; or why nothing can be said.</summary>
    [JsonRequired]
    public TimeLeftReport TimeLeft
    {
        get => TimeLeftReport.Of(TimeLeftLow, TimeLeftHigh, TimeLeftUnknown);
        init => (TimeLeftLow, TimeLeftHigh, TimeLeftUnknown) = value.ToSpans();
    }

    /// <summary>Whether the fetch gets ahead of the chain, as far as roots have moved; null if that cannot be told.</summary>
    [Id(13), JsonRequired] public bool? Converges { get; init; }

    /// <summary>Sources that are there.</summary>
    [Id(14), JsonRequired] public int Sources { get; init; }

    /// <summary>Requests open.</summary>
    [Id(15), JsonIgnore] public int InFlight { get; init; }

    /// <summary>When it was ordered; null if it was imported.</summary>
    [Id(16), JsonRequired] public DateTimeOffset? Began { get; init; }

    /// <summary>When it ended, or null.</summary>
    [Id(17), JsonRequired] public DateTimeOffset? Ended { get; init; }

    /// <summary>True if nobody ordered it: the chain's newest states are kept.</summary>
    [Id(18), JsonPropertyName("followed")] public bool IsFollowed { get; init; }

    /// <summary><see cref="Note"/>, or an empty text.</summary>
    [Id(3), JsonIgnore] public string Text { get; init; } = "";

    /// <summary>Why it ended so, does not move or takes long; or null.</summary>
    public string? Note { get => Text.Length > 0 ? Text : null; init => Text = value ?? ""; }
}
