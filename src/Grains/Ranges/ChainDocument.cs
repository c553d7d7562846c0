using System.Text.Json.Serialization.Metadata;
using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Documents;
using OpSync.Sync.Chains;
using OpSync.Sync.Holds;

namespace OpSync.Grains.Ranges;

/// <summary>Persisted state of a chain grain.</summary>
internal sealed class ChainDocument : IDocument
{
    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => CoreDocumentJson.Default.ChainDocument;

    public List<AnchorEntry> Anchors { get; set; } = [];

    /// <summary>Withdrawn anchors whose ranks are not lowered yet; null if there are none.</summary>
    public List<AnchorEntry>? Withdrawn { get; set; }

    public List<RangeEntry> Ranges { get; set; } = [];

    public List<string> Peers { get; set; } = [];

    /// <summary>
    /// The subset of <see cref="Peers"/> that is banned or blocked. A starting silo activates their grains before it accepts
    /// connections, because only those grains know what to block.
    /// </summary>
    public List<string> BannedPeers { get; set; } = [];

    /// <summary>Identities of the silos that serve the chain, or did, oldest first.</summary>
    public List<string> Silos { get; set; } = [];

    /// <summary>Epoch of the latest activation that controlled ranges.</summary>
    public long Epoch { get; set; }

    /// <summary>Ended user-requested ranges, oldest first.</summary>
    public List<string> Ended { get; set; } = [];

    /// <summary>Ended internal ranges whose own documents may still be stored; null if there are none.</summary>
    public List<string>? Discarded { get; set; }

    /// <summary>The failures of posted ranges that are still reported; null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public List<RangeFailure>? Failures { get; set; }

    /// <summary>Holds of completed ranges; null if there are none, as in a document of 0.5.0.</summary>
    public List<ReadHold>? ReadHolds { get; set; }

    /// <summary>Null unless completed ranges are delaying automatic pruning.</summary>
    public PruningDelay? DelayedPruning { get; set; }

    /// <summary>Height below which automatic pruning is deleting blocks; null if it is not running.</summary>
    public ulong? PruningBelow { get; set; }

    /// <summary>The blocks that streams have fetched below the retention limit, until they are pruned; null if none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ChunkBacklog? UnprunedChunks { get; set; }

    /// <summary>The blocks that count toward the caller quota; null if there are none.</summary>
    public List<CallerSpan>? CallerSpans { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long CallerStateBytes { get; set; }

    /// <summary>Returns the core's part of the document.</summary>
    public ChainState ToState() => new()
    {
        Ranges = Ranges.ConvertAll(static r => r.ToRange()),
        Ended = [.. Ended],
        Failures = [.. Failures ?? []],
        Discarded = [.. Discarded ?? []],
        ReadHolds = [.. ReadHolds ?? []],
        ReadDelay = DelayedPruning,
        PruningBelow = PruningBelow,
        UnprunedChunks = UnprunedChunks,
        CallerSpans = [.. CallerSpans ?? []],
        CallerStateBytes = CallerStateBytes,
    };

    /// <summary>Replaces the core's part of the document.</summary>
    public void Update(ChainState state)
    {
        Ranges = state.Ranges.ConvertAll(RangeEntry.From);
        Ended = [.. state.Ended];
        Failures = state.Failures.Count > 0 ? [.. state.Failures] : null;
        Discarded = state.Discarded.Count > 0 ? [.. state.Discarded] : null;
        ReadHolds = state.ReadHolds.Count > 0 ? [.. state.ReadHolds] : null;
        DelayedPruning = state.ReadDelay;
        PruningBelow = state.PruningBelow;
        UnprunedChunks = state.UnprunedChunks;
        CallerSpans = state.CallerSpans.Count > 0 ? [.. state.CallerSpans] : null;
        CallerStateBytes = state.CallerStateBytes;
    }

    public sealed class AnchorEntry
    {
        public ulong Number { get; set; }

        public Hash32 Hash { get; set; }

        public TrustRank Rank { get; set; }

        /// <summary>True once all stored blocks below the anchor have its rank.</summary>
        public bool Raised { get; set; }

        /// <summary>True for a head of the trusted source, which the next one replaces.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsHead { get; set; }

        /// <summary>The highest block up to the anchor's height that had each rank before its post; null if unknown.</summary>
        public List<FormerRank>? FormerRanks { get; set; }

        public Anchor ToAnchor() => new(Number, Hash, Rank);
    }

    public sealed record FormerRank(ulong Number, Hash32 Hash, TrustRank Rank);

    /// <summary>The stored form of an <see cref="OpenRange"/>, which describes the members.</summary>
    public sealed class RangeEntry
    {
        public string Id { get; set; } = "";

        public int Priority { get; set; }

        public bool Paused { get; set; }

        public List<RangeOwner>? Owners { get; set; }

        public string? PausedBy { get; set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool AwaitsPruning { get; set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsConfirmed { get; set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsToHead { get; set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsAnchorWithdrawn { get; set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public long CountedBytes { get; set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        [JsonPropertyName("Wish")]
        public string? Purpose { get; set; }

        public RangeDocument Target { get; set; } = new();

        public static RangeEntry From(OpenRange range) => new()
        {
            Id = range.Id,
            Priority = range.Priority,
            Paused = range.IsPaused,
            Owners = range.Owners?.ToList(),
            PausedBy = range.PausedBy,
            AwaitsPruning = range.AwaitsPruning,
            IsConfirmed = range.IsConfirmed,
            IsToHead = range.IsToHead,
            IsAnchorWithdrawn = range.IsAnchorWithdrawn,
            CountedBytes = range.CountedBytes,
            Purpose = range.Purpose,
            Target = new RangeDocument
            {
                First = range.Target.Range.First,
                Last = range.Target.Range.Last,
                AnchorNumber = range.Target.Anchor.Number,
                AnchorHash = range.Target.Anchor.Hash,
                AnchorRank = range.Target.Anchor.Rank,
                LowerNumber = range.Target.LowerLink?.Number,
                LowerHash = range.Target.LowerLink?.Hash,
                PreferredPeer = range.Target.PreferredPeer?.Value,
                Deadline = range.Deadline,
                Began = range.Began,
                State = RangeState.Running,
            },
        };

        public OpenRange ToRange() => new(Id, Purpose, Target.ToTarget())
        {
            Priority = Priority,
            IsPaused = Paused,
            Owners = Owners?.ToList(),
            PausedBy = PausedBy,
            AwaitsPruning = AwaitsPruning,
            IsConfirmed = IsConfirmed,
            IsToHead = IsToHead,
            IsAnchorWithdrawn = IsAnchorWithdrawn,
            CountedBytes = CountedBytes,
            Deadline = Target.Deadline,
            Began = Target.Began,
        };
    }
}
