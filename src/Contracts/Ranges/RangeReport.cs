using System.ComponentModel.DataAnnotations;
using System.Text.Json;
using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Ranges;

/// <summary>Status of a range.</summary>
/// <remarks>
/// Grains exchange the members that have an Orleans id. The JSON form is returned by the REST API and read by the CLI. If a
/// member is displayed in a different format than it is held, the display member must be declared after the underlying one,
/// because deserialization sets them in this order.
/// </remarks>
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

    /// <summary>Chain id.</summary>
    [Id(0)] public required ulong ChainId { get; init; }

    /// <summary>Lowest height.</summary>
    [Id(2)] public required ulong First { get; init; }

    /// <summary>Highest height.</summary>
    [Id(3)] public required ulong Last { get; init; }

    /// <summary>Current status; unknown in a list if the range's grain did not respond.</summary>
    [AllowedValues("unknown", "running", "paused", "complete", "anchorMismatch", "doesNotAttach", "deadlinePassed", "cancelled")]
    [Id(4), JsonConverter(typeof(EnumText<RangeState>))] public required RangeState State { get; init; }

    /// <summary>Number of heights that are durable.</summary>
    [Id(5), JsonRequired] public ulong Stored { get; init; }

    /// <summary>Number of heights in the range.</summary>
    [JsonRequired] public ulong Total { get => Last - First + 1; init { } }

    /// <summary>
    /// The number of heights in each stage, which add up to the total. Absent until the range has started on its silo.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RangeStagesReport? Stages
    {
        get => RangeStagesReport.Of(this);
        init
        {
            QuarantinedHeights = value?.Quarantined;
            RequestedHeights = value?.Requested;
        }
    }

    /// <summary>
    /// The heights between the range and its anchor, which the other counts omit. Absent if there are none, if the range has
    /// ended, and until it has started on its silo.
    /// </summary>
    [Id(70), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public AnchorLinkReport? ToAnchor { get; init; }

    /// <summary>Heights of the range whose block was received and is not durable yet; null if unknown.</summary>
    [Id(50), JsonIgnore] public ulong? QuarantinedHeights { get; init; }

    /// <summary>Heights of the range that have no block and an in-flight request; null if unknown.</summary>
    [Id(51), JsonIgnore] public ulong? RequestedHeights { get; init; }

    /// <summary>
    /// Names of the tokens that posted the range and have not withdrawn; an empty name for a caller without a token. Absent for
    /// an automatic range, and if the callers were not recorded.
    /// </summary>
    [Id(52), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string[]? PostedBy { get; init; }

    /// <summary>The caller that has paused the range. Absent unless it is paused, and if that was not recorded.</summary>
    [Id(60), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public RangePause? PausedBy { get; init; }

    /// <summary>The silo that runs an open range. Absent outside a cluster.</summary>
    [Id(53), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string? Silo { get; init; }

    /// <summary>Payload bytes received by the current activation, or by the last one if the range has ended.</summary>
    [Id(6), JsonRequired] public long Bytes { get; init; }

    /// <summary>Highest height not yet linked to the anchor, or null.</summary>
    [Id(7), JsonRequired] public ulong? Cursor { get; init; }

    /// <summary>Number of in-flight requests.</summary>
    [Id(8), JsonRequired] public int InFlight { get; init; }

    /// <summary>Blocks fetched and not yet durable.</summary>
    [Id(9), JsonRequired] public int Quarantined { get; init; }

    /// <summary>
    /// Reason for a stall. <see cref="StallReason.None"/> if the range is progressing or this version does not know the reason.
    /// </summary>
    [JsonIgnore]
    public StallReason Stall
    {
        get => Enum.TryParse(StallCode, out StallReason reason) ? reason : StallReason.None;
        init => StallCode = value.ToString();
    }

    /// <summary>
    /// The name of <see cref="Stall"/>. Sent as a string, because a newer version may report a reason that this one does not
    /// know.
    /// </summary>
    [Id(10), JsonIgnore] public string StallCode { get; init; } = nameof(StallReason.None);

    /// <summary>The same as human-readable text.</summary>
    [Id(11), JsonIgnore] public string StallText { get; init; } = "";

    /// <summary>Reason for a stall, or null if the range is progressing.</summary>
    [JsonRequired, JsonPropertyName("stall")]
    public StallReport? Obstacle
    {
        get => StallText.Length == 0 ? null : new StallReport { Code = ObstacleCode, Text = StallText };
        init => (StallCode, StallText) = value is null ? (nameof(StallReason.None), "") : (value.Code, value.Text);
    }

    /// <summary>Blocks that became durable per second, over the last 3 s; 0 while paused or stalled.</summary>
    [JsonRequired]
    public double BlocksPerSecond
    {
        get => HasNoRate ? 0 : Math.Round(RecentBlocksPerSecond, 1);
        init
        {
            RecentBlocksPerSecond = value;
            SmoothedBlocksPerSecond = value;
        }
    }

    /// <summary>The same rate, also during a stall.</summary>
    [Id(54), JsonIgnore] public double RecentBlocksPerSecond { get; init; }

    /// <summary>A moving average of that rate. Health rules use it, so that a momentary stall opens no incident.</summary>
    [Id(14), JsonIgnore]
    public double SmoothedBlocksPerSecond
    {
        get => State >= RangeState.Complete ? 0 : field;
        init => field = Math.Round(value, 1);
    }

    /// <summary>Bytes of those blocks per second; 0 while paused or stalled.</summary>
    [Id(15), JsonRequired]
    public double BytesPerSecond { get => HasNoRate ? 0 : field; init => field = Math.Round(value); }

    /// <summary>Lower estimate of the remaining time at the recent rate; null if unknown.</summary>
    [Id(16), JsonIgnore] public TimeSpan? TimeLeftLow { get => IsHalted ? null : field; init; }

    /// <summary>Upper estimate of the remaining time; null if unknown.</summary>
    [Id(17), JsonIgnore] public TimeSpan? TimeLeftHigh { get => IsHalted ? null : field; init; }

    /// <summary>Reason why the remaining time cannot be estimated; empty if it can.</summary>
    [Id(18), JsonIgnore] public string TimeLeftUnknown { get => IsHalted && field is "" ? StallText : field; init; } = "";

    /// <summary>Estimated range of the remaining time, or the reason why there is no estimate.</summary>
    [JsonRequired]
    public TimeLeftReport TimeLeft
    {
        get => TimeLeftReport.Of(TimeLeftLow, TimeLeftHigh, TimeLeftUnknown);
        init => (TimeLeftLow, TimeLeftHigh, TimeLeftUnknown) = value.ToSpans();
    }

    /// <summary>Contribution of each peer during the current activation: at most 16 peers, most bytes first.</summary>
    [Id(19), JsonRequired] public PeerContribution[] Shares { get; init; } = [];

    /// <summary>Start time; null if the range was started by a version that did not record it.</summary>
    [Id(24)] public DateTimeOffset? Began { get; init; }

    /// <summary>End time; null while the range is open, or if it ended under a version that did not record it.</summary>
    [Id(25)] public DateTimeOffset? Ended { get; init; }

    /// <summary>
    /// Automatic pruning spares the blocks of a complete range until this time, unless the disk is full. Absent for other ranges.
    /// </summary>
    [Id(31), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public DateTimeOffset? ReadableUntil { get; init; }

    /// <summary>
    /// False if the range's anchor has a caller's rank, so that its blocks are readable only with range=ID. Absent if unknown.
    /// </summary>
    [Id(40), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public bool? VisibleToAll { get; init; }

    /// <summary>How to read the blocks of a complete range that are not visible to all. Absent for other ranges.</summary>
    [Id(41), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Advice { get => IsProven ? field : null; init; }

    /// <summary>When the range ends, complete or not; or null.</summary>
    [Id(22), JsonRequired] public DateTimeOffset? Deadline { get; init; }

    /// <summary>Its own priority, or that of the most urgent range that waits for it.</summary>
    [Id(23), JsonRequired] public int Priority { get; init; }

    /// <summary>Missing heights that block progress, at most 16.</summary>
    [Id(12), JsonRequired] public ulong[] Missing { get; init; } = [];

    /// <summary>Hash conflicts, newest last, at most 16.</summary>
    [Id(13), JsonRequired] public HashConflict[] Contradictions { get; init; } = [];

    /// <summary>
    /// Only in the response to a cancellation: "ended" if the range has ended, or "withdrawn" if it stays open for other owners.
    /// </summary>
    [AllowedValues(CancelOutcomes.Ended, CancelOutcomes.Withdrawn), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [field: NonSerialized]
    public string? Outcome { get; init; }

    /// <summary>Requests made by this activation, including hedged requests.</summary>
    [Id(20), JsonIgnore] public long Requests { get; init; }

    /// <summary>How many of <see cref="Requests"/> were hedged requests.</summary>
    [Id(21), JsonIgnore] public long Copies { get; init; }

    /// <summary>Headers that this activation linked to the anchor before their blocks arrived.</summary>
    [Id(30), JsonIgnore] public long HeadersLinked { get; init; }

    /// <summary>True if the chain trusts the anchor. The range's blocks are then the canonical ones, even after reorgs.</summary>
    [Id(32), JsonIgnore] public bool HasChainRank { get; init; }

    /// <summary>
    /// The highest block of a completed range with a caller's anchor, which identifies its branch. Null for a range of chain
    /// rank, or if an older version did not record it.
    /// </summary>
    [Id(33), JsonIgnore] public BlockId? LastBlock { get; init; }

    /// <summary>True if a peer has sent another block than the one that the anchor requires next.</summary>
    [Id(61), JsonIgnore] public bool IsDisputed { get; init; }

    /// <summary>True while a request is in flight for a next block that no peer served in the previous round.</summary>
    [Id(62), JsonIgnore] public bool IsRetrying { get; init; }

    /// <summary>True if the range is running but not progressing.</summary>
    [JsonIgnore] public bool IsStalled => State == RangeState.Running && StallText.Length > 0;

    /// <summary>True if every height is stored as the canonical block that links to the range's own anchor.</summary>
    [JsonIgnore] public bool IsProven => State == RangeState.Complete && StallText.Length == 0;

    /// <summary>True if the range completed without conflicts, and some or all of its blocks have since been pruned.</summary>
    [JsonIgnore] public bool IsPruned => StallCode.Equals(nameof(StallReason.Pruned), StringComparison.OrdinalIgnoreCase);

    /// <summary>One-word status label, used by every user interface.</summary>
    [JsonIgnore]
    public string StatusLabel => this switch
    {
        { IsStalled: true } => "stalled",
        { IsPruned: true } => "pruned",
        _ => EnumText<RangeState>.Of(State),
    };

    /// <summary>
    /// True while the range is paused or stalled. Its smoothed rate takes a minute to decay, and would suggest progress.
    /// </summary>
    private bool IsHalted => State == RangeState.Paused || IsStalled;

    private bool HasNoRate => IsHalted || State >= RangeState.Complete;

    /// <summary>
    /// An ended range has no stall reason, so its code is its final state, or "contradicted" for a complete range with hash
    /// conflicts.
    /// </summary>
    private string ObstacleCode
    {
        get
        {
            string stateCode = State == RangeState.Complete ? "Contradicted" : State.ToString();
            return JsonNamingPolicy.CamelCase.ConvertName(StallCode == nameof(StallReason.None) ? stateCode : StallCode);
        }
    }
}

/// <summary>The values of <see cref="RangeReport.Outcome"/>.</summary>
public static class CancelOutcomes
{
    /// <summary>The range has ended.</summary>
    public const string Ended = "ended";

    /// <summary>The range stays open for its other owners.</summary>
    public const string Withdrawn = "withdrawn";
}

/// <summary>The caller that has paused a range.</summary>
[GenerateSerializer, Immutable, Alias("opsync.range-pause")]
public sealed record RangePause
{
    /// <summary>Name of its token; empty without one.</summary>
    [Id(0)] public required string Name { get; init; }

    /// <summary>True if it acted as an administrator, so that only an administrator can resume or cancel the range.</summary>
    [Id(1)] public required bool IsAdministrator { get; init; }
}

/// <summary>Reason for a stall.</summary>
public sealed record StallReport
{
    /// <summary>Stable, machine-readable code of the reason.</summary>
    public required string Code { get; init; }

    /// <summary>Human-readable reason.</summary>
    public required string Text { get; init; }
}

/// <summary>Status of a range. The numeric codes are part of the public interface.</summary>
public enum RangeState : byte
{
    /// <summary>Not started, or unknown here.</summary>
    Unknown = 0,

    /// <summary>The sync is running.</summary>
    Running = 1,

    /// <summary>Paused by an owner or an administrator.</summary>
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
