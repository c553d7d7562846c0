using System.Text.Json.Serialization.Metadata;
using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Documents;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>
/// Persisted state of a range grain, mainly its target. Progress is derived from the store and is not persisted here.
/// </summary>
internal sealed class RangeDocument : IDocument
{
    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => CoreDocumentJson.Default.RangeDocument;

    public ulong First { get; set; }

    public ulong Last { get; set; }

    public ulong AnchorNumber { get; set; }

    public Hash32 AnchorHash { get; set; }

    public TrustRank AnchorRank { get; set; }

    public ulong? LowerNumber { get; set; }

    public Hash32? LowerHash { get; set; }

    public string? PreferredPeer { get; set; }

    public DateTimeOffset? Deadline { get; set; }

    public RangeState State { get; set; }

    /// <summary>True for an internal range.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    [JsonPropertyName("IsOwn")]
    public bool IsInternal { get; set; }

    /// <summary>When the range was requested. Documents of older versions have neither this nor <see cref="Ended"/>.</summary>
    public DateTimeOffset? Began { get; set; }

    public DateTimeOffset? Ended { get; set; }

    /// <summary>See <see cref="RangeReport.PostedBy"/>. Stored because the chain forgets the owners of an ended range.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? PostedBy { get; set; }

    /// <summary>See <see cref="RangeReport.PausedBy"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RangePause? PausedBy { get; set; }

    /// <summary>End of the hold on a completed range's blocks; null for an internal range.</summary>
    public DateTimeOffset? ReadableUntil { get; set; }

    /// <summary>Hash at <see cref="Last"/> on completion. Recorded only if a caller's anchor is above that height.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Hash32? LastHash { get; set; }

    /// <summary>
    /// Human-readable reason why the range ended incomplete, or a note that other blocks remain canonical at some of its heights.
    /// Empty if it is complete and canonical.
    /// </summary>
    public string EndText { get; set; } = "";

    /// <summary>Heights that were durable when it ended.</summary>
    public ulong Stored { get; set; }

    /// <summary>Its priority when it ended.</summary>
    public int Priority { get; set; }

    /// <summary>Bytes received when it ended.</summary>
    public long Bytes { get; set; }

    /// <summary>
    /// Each peer's contribution when the range ended, most bytes first. Limited to the peers in <see cref="RangeStatus.Shares"/>.
    /// </summary>
    public List<ShareEntry> Shares { get; set; } = [];

    /// <summary>Hash conflicts when the range ended, newest last, limited to the number that a report shows.</summary>
    public List<HashConflict> Contradictions { get; set; } = [];

    /// <summary>Epoch of the latest activation; raised by conditional write before its first request.</summary>
    public long Generation { get; set; }

    long IDocument.Epoch { get => Generation; set => Generation = value; }

    public bool HasChainRank() => AnchorRank >= TrustRank.Signed;

    public RangeTarget ToTarget() => new(
        new BlockRange(First, Last),
        new Anchor(AnchorNumber, AnchorHash, AnchorRank),
        LowerNumber is { } number && LowerHash is { } hash ? new BlockId(number, hash) : null,
        PreferredPeer is { } peer ? new PeerKey(peer) : null);

    public static RangeDocument From(StartRangeRequest request) => new()
    {
        First = request.First,
        Last = request.Last,
        AnchorNumber = request.Anchor.Number,
        AnchorHash = request.Anchor.Hash,
        AnchorRank = request.AnchorRank,
        LowerNumber = request.LowerLink?.Number,
        LowerHash = request.LowerLink?.Hash,
        PreferredPeer = request.PreferredPeer,
        Deadline = request.Deadline,
        IsInternal = request.IsInternal,
        PostedBy = request.Context.PostedBy,
        State = RangeState.Running,
    };

    /// <summary>One peer's contribution.</summary>
    internal sealed class ShareEntry
    {
        public string PeerId { get; set; } = "";

        public long Blocks { get; set; }

        public long Bytes { get; set; }

        public static ShareEntry From(PeerContribution share) =>
            new() { PeerId = share.Peer.Value, Blocks = share.Blocks, Bytes = share.Bytes };

        public PeerContribution ToShare() => new(new PeerKey(PeerId), Blocks, Bytes);
    }
}
