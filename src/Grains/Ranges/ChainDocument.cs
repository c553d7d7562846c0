using System.Text.Json.Serialization.Metadata;
using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;
using OpSync.Grains.Documents;

namespace OpSync.Grains.Ranges;

/// <summary>Persisted state of a chain grain.</summary>
internal sealed class ChainDocument : IDocument
{
    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => CoreDocumentJson.Default.ChainDocument;

    public List<AnchorEntry> Anchors { get; set; } = [];

    public List<OpenRange> Ranges { get; set; } = [];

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

    /// <summary>Holds of completed ranges; null if there are none, as in a document of 0.5.0.</summary>
    public List<ReadHold>? ReadHolds { get; set; }

    /// <summary>Null unless completed ranges are delaying automatic pruning.</summary>
    public PruningDelay? DelayedPruning { get; set; }

    /// <summary>Height below which automatic pruning is deleting blocks; null if it is not running.</summary>
    public ulong? PruningBelow { get; set; }

    /// <summary>The blocks that streams have fetched below the retention limit, until they are pruned; null if none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ChunkCount? UnprunedChunks { get; set; }

    /// <param name="Last">The highest of the blocks.</param>
    public sealed record ChunkCount(ulong Blocks, ulong Last);

    /// <summary>Keeps the blocks from a height upward from automatic pruning.</summary>
    public sealed record ReadHold(ulong First, DateTimeOffset Until);

    /// <param name="Since">Time of the first pass that was delayed.</param>
    /// <param name="Below">The blocks below this height are due for pruning.</param>
    /// <param name="ExtendedUntil">End of the hold of a long-running range, if that is after the usual limit.</param>
    public sealed record PruningDelay(DateTimeOffset Since, ulong Below, DateTimeOffset? ExtendedUntil = null);

    /// <param name="Name">Name of the caller's token; empty without one.</param>
    /// <param name="HasWithdrawn">The entry remains, so that a repeated cancellation does not end the range for others.</param>
    public sealed record RangeOwner(string Name, int Priority, bool HasWithdrawn = false);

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

        public Anchor ToAnchor() => new(Number, Hash, Rank);
    }

    public sealed class OpenRange
    {
        public string Id { get; set; } = "";

        public int Priority { get; set; }

        public bool Paused { get; set; }

        /// <summary>The callers that posted the range. Null for OpSync's own, and for one that 0.5.0 has written.</summary>
        public List<RangeOwner>? Owners { get; set; }

        /// <summary>The owner that last paused the range; null if an administrator did, or none.</summary>
        public string? PausedBy { get; set; }

        /// <summary>True until the range may start. It neither fetches nor holds blocks until then.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool AwaitsPruning { get; set; }

        /// <summary>True if a trusted source has confirmed the anchor.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsConfirmed { get; set; }

        /// <summary>Purpose of an internal range; null if a user or an older version requested it.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        [JsonPropertyName("Wish")]
        public string? Purpose { get; set; }

        public RangeDocument Target { get; set; } = new();

        /// <summary>True for an internal range that fetches a stream's chunk. The caller that started it owns it.</summary>
        [JsonIgnore]
        public bool IsChunk => Purpose?.StartsWith(ChainStreams.PurposePrefix, StringComparison.Ordinal) == true;

        /// <summary>True for a posted range or a chunk.</summary>
        [JsonIgnore]
        public bool IsForCaller => Purpose is null || IsChunk;
    }
}
