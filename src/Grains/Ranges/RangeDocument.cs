using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Documents;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>What a range's grain persists: above all its target. Which blocks it has is not kept here: the store knows.</summary>
internal sealed class RangeDocument : IDocument
{
    public static int CurrentVersion => 1;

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

    /// <summary>True if the service ordered it for itself.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsOwn { get; set; }

    /// <summary>When the range was ordered. Documents of earlier versions have neither this nor <see cref="Ended"/>.</summary>
    public DateTimeOffset? Began { get; set; }

    public DateTimeOffset? Ended { get; set; }

    /// <summary>For people: why the range ended incomplete, or that other blocks stay canonical at some of its heights. Empty if
    /// it is complete and canonical.</summary>
    public string EndText { get; set; } = "";

    /// <summary>Heights that were durable when it ended.</summary>
    public ulong Stored { get; set; }

    /// <summary>Its priority when it ended.</summary>
    public int Priority { get; set; }

    /// <summary>Bytes received when it ended.</summary>
    public long Bytes { get; set; }

    /// <summary>What each peer had given when the range ended, the most bytes first. As many peers as
    /// <see cref="RangeStatus.Shares"/> names.</summary>
    public List<ShareEntry> Shares { get; set; } = [];

    /// <summary>Evidence of disagreement when it ended, newest last: as much as a report shows.</summary>
    public List<HashConflict> Contradictions { get; set; } = [];

    /// <summary>Epoch of the latest activation; raised by conditional write before its first request.</summary>
    public long Generation { get; set; }

    long IDocument.Epoch { get => Generation; set => Generation = value; }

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
        IsOwn = request.IsInternal,
        State = RangeState.Running,
    };

    /// <summary>What one peer gave.</summary>
    internal sealed class ShareEntry
    {
        public string PeerId { get; set; } = "";

        public long Blocks { get; set; }

        public long Bytes { get; set; }

        public static ShareEntry From(PeerContribution share) => new() { PeerId = share.Peer.Value, Blocks = share.Blocks, Bytes = share.Bytes };

        public PeerContribution ToShare() => new(new PeerKey(PeerId), Blocks, Bytes);
    }
}
