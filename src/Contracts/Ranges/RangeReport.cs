using System.ComponentModel.DataAnnotations;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace OpSync.Contracts.Ranges;

/// <summary>Where a range stands.</summary>
/// <remarks>Grains send its numbered members. Its JSON is what the REST interface answers and the command line reads. Where a
/// member is shown in another form than it is kept, the shown one stands behind the kept one: reading JSON sets them in this
/// order.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.range-report")]
public sealed record RangeReport
{
    /// <summary>Range within the chain.</summary>
    [Id(1), JsonIgnore] public string RangeId { get; init; } = "";

    /// <summary>Chain id, a dash, and the range within the chain.</summary>
    [JsonRequired]
    public string Id
    {
        get => RangeName.Format(ChainId, RangeId);
        init => RangeId = value[(value.IndexOf('-', StringComparison.Ordinal) + 1)..];
    }

    /// <summary>Chain.</summary>
    [Id(0)] public required ulong ChainId { get; init; }

    /// <summary>Lowest height.</summary>
    [Id(2)] public required ulong First { get; init; }

    /// <summary>Highest height.</summary>
    [Id(3)] public required ulong Last { get; init; }

    /// <summary>Where it stands; unknown in a list where the range cannot be asked.</summary>
    [AllowedValues("unknown", "running", "paused", "complete", "anchorMismatch", "doesNotAttach", "deadlinePassed", "cancelled")]
    [Id(4), JsonConverter(typeof(EnumText<RangeState>))] public required RangeState State { get; init; }

    /// <summary>Heights of the range that are durable.</summary>
    [Id(5), JsonRequired] public ulong Stored { get; init; }

    /// <summary>Heights of the range.</summary>
    [JsonRequired] public ulong Total { get => Last - First + 1; init { } }

    /// <summary>Payload bytes received since the range was last woken. After its end: those of its last activation.</summary>
    [Id(6), JsonRequired] public long Bytes { get; init; }

    /// <summary>Highest height not yet linked to the anchor, or null.</summary>
    [Id(7), JsonRequired] public ulong? Cursor { get; init; }

    /// <summary>Requests open.</summary>
    [Id(8), JsonRequired] public int InFlight { get; init; }

    /// <summary>Blocks fetched and not yet durable.</summary>
    [Id(9), JsonRequired] public int Quarantined { get; init; }

    /// <summary>Why it does not move. <see cref="StallReason.None"/> if it moves, or if the reason is not known here.</summary>
    [JsonIgnore]
    public StallReason Stall
    {
        get => Enum.TryParse(StallCode, out StallReason reason) ? reason : StallReason.None;
        init => StallCode = value.ToString();
    }

    /// <summary>The name of <see cref="Stall"/>. It is sent as text, since a later version may name a reason that is not known
    /// here.</summary>
    [Id(10), JsonIgnore] public string StallCode { get; init; } = nameof(StallReason.None);

    /// <summary>The same in words.</summary>
    [Id(11), JsonIgnore] public string StallText { get; init; } = "";

    /// <summary>Why it does not move, or null if it moves.</summary>
    [JsonRequired, JsonPropertyName("stall")]
    public StallReport? Obstacle
    {
        get => StallText.Length == 0 ? null : new StallReport { Code = ObstacleCode, Text = StallText };
        init => (StallCode, StallText) = value is null ? (nameof(StallReason.None), "") : (value.Code, value.Text);
    }

    /// <summary>Blocks that became durable per second, smoothed over the last seconds.</summary>
    [Id(14), JsonRequired]
    public double BlocksPerSecond { get => State >= RangeState.Complete ? 0 : field; init => field = Math.Round(value, 1); }

    /// <summary>Bytes of those blocks per second.</summary>
    [Id(15), JsonRequired]
    public double BytesPerSecond { get => State >= RangeState.Complete ? 0 : field; init => field = Math.Round(value); }

    /// <summary>Shortest likely time until it is done, by the recent rate; null if nothing can be said.</summary>
    [Id(16), JsonIgnore] public TimeSpan? TimeLeftLow { get; init; }

    /// <summary>Longest likely time until it is done; null if nothing can be said.</summary>
    [Id(17), JsonIgnore] public TimeSpan? TimeLeftHigh { get; init; }

    /// <summary>Why nothing can be said about the time left; empty if something can.</summary>
    [Id(18), JsonIgnore] public string TimeLeftUnknown { get; init; } = "";

    /// <summary>Time left, as a range; or why nothing can be said.</summary>
    [JsonRequired]
    public TimeLeftReport TimeLeft
    {
        get => TimeLeftReport.Of(TimeLeftLow, TimeLeftHigh, TimeLeftUnknown);
        init => (TimeLeftLow, TimeLeftHigh, TimeLeftUnknown) = value.ToSpans();
    }

    /// <summary>Who gave what since the range was last woken: at most 16 peers, the most bytes first.</summary>
    [Id(19), JsonRequired] public PeerContribution[] Shares { get; init; } = [];

    /// <summary>When it began; null for one of a version that did not note it.</summary>
    [Id(24)] public DateTimeOffset? Began { get; init; }

    /// <summary>When it ended; null while it is open, and for one of a version that did not note it.</summary>
    [Id(25)] public DateTimeOffset? Ended { get; init; }

    /// <summary>When it ends by itself, done or not; or null.</summary>
    [Id(22), JsonRequired] public DateTimeOffset? Deadline { get; init; }

    /// <summary>Its own priority, or that of the most urgent range that waits for it.</summary>
    [Id(23), JsonRequired] public int Priority { get; init; }

    /// <summary>Heights that hold it up, at most 16.</summary>
    [Id(12), JsonRequired] public ulong[] Missing { get; init; } = [];

    /// <summary>Evidence of disagreement, newest last, at most 16.</summary>
    [Id(13), JsonRequired] public HashConflict[] Contradictions { get; init; } = [];

    /// <summary>Requests this activation made, second copies included.</summary>
    [Id(20), JsonIgnore] public long Requests { get; init; }

    /// <summary>How many of <see cref="Requests"/> were second copies of slow ones.</summary>
    [Id(21), JsonIgnore] public long Copies { get; init; }

    /// <summary>Headers that this activation linked to the anchor before their blocks came.</summary>
    [Id(30), JsonIgnore] public long HeadersLinked { get; init; }

    /// <summary>True if it should move and does not.</summary>
    [JsonIgnore] public bool IsStalled => State == RangeState.Running && StallText.Length > 0;

    /// <summary>True if every height is stored as the canonical block that links to the range's own anchor.</summary>
    [JsonIgnore] public bool IsProven => State == RangeState.Complete && StallText.Length == 0;

    /// <summary>Where it stands in one word, as every surface shows it to people.</summary>
    [JsonIgnore] public string StatusLabel => IsStalled ? "stalled" : EnumText<RangeState>.Of(State);

    /// <summary>What ended has no stall any more: its code is how it ended, or that a complete range met
    /// contradictions.</summary>
    private string ObstacleCode => JsonNamingPolicy.CamelCase.ConvertName(
        StallCode != nameof(StallReason.None) ? StallCode : State == RangeState.Complete ? "Contradicted" : State.ToString());
}

/// <summary>Why something does not move.</summary>
public sealed record StallReport
{
    /// <summary>Stable name of the reason, for programs.</summary>
    public required string Code { get; init; }

    /// <summary>The reason in words.</summary>
    public required string Text { get; init; }
}

/// <summary>Where a range stands. Codes are part of the public interface.</summary>
public enum RangeState : byte
{
    /// <summary>Not started, or unknown here.</summary>
    Unknown = 0,

    /// <summary>Runs.</summary>
    Running = 1,

    /// <summary>Paused by its owner.</summary>
    Paused = 2,

    /// <summary>Every height is durable and linked to the anchor.</summary>
    Complete = 3,

    /// <summary>Peers agree on another hash at the anchor's height.</summary>
    AnchorMismatch = 4,

    /// <summary>The lowest block does not attach to the lower link.</summary>
    DoesNotAttach = 5,

    /// <summary>The deadline passed.</summary>
    DeadlinePassed = 6,

    /// <summary>Cancelled.</summary>
    Cancelled = 7,
}
