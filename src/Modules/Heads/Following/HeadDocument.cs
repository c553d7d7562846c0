using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Grains.Documents;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Heads.Following;

/// <summary>Persisted state of a chain's head grain.</summary>
internal sealed partial class HeadDocument : IDocument
{
    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => HeadsDocumentJson.Default.HeadDocument;

    public ulong? From { get; set; }

    public ulong Depth { get; set; }

    public BlockId? Solid { get; set; }

    public HeadEntry? Unsafe { get; set; }

    public HeadEntry? Safe { get; set; }

    public HeadEntry? Finalized { get; set; }

    /// <summary>The blocks that were excluded when <see cref="Unsafe"/> was selected; null if there were none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public List<BlockId>? Excluded { get; set; }

    public List<FillingEntry> Filling { get; set; } = [];

    public List<Reorg> Reorganisations { get; set; } = [];

    /// <summary>Written up to 3a1ee15b: the highest signed block.</summary>
    public BlockId? Signed { get; set; }

    /// <summary>Written up to 3a1ee15b: a conflict between the trusted sources and the sequencer.</summary>
    public SourceDispute? Dispute { get; set; }

    /// <summary>The last change of stored blocks that was published to readers.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long ChangesSeen { get; set; }

    /// <summary>Written up to 3a1ee15b: the rejected blocks.</summary>
    public RefusedEntry? Refused { get; set; }

    /// <summary>The current signer, in hex.</summary>
    public string? Signer { get; set; }

    /// <summary>True if L1 supplied or confirmed <see cref="Signer"/>. Null up to 0.8.0.</summary>
    public bool? IsSignerFromL1 { get; set; }

    /// <summary>The signer setting at the time of writing: empty if it was not set, and null up to 0.3.0.</summary>
    public string? ConfiguredSigner { get; set; }

    public string? PreviousSigner { get; set; }

    /// <summary>The previous signer, once the new one has signed. Absent up to 0.5.0.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? RetiredSigner { get; set; }

    /// <summary>True if <see cref="Signer"/> is a built-in signer that is no longer trusted. Absent up to 0.7.0.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsSignerSuspended { get; set; }

    public DateTimeOffset SignerChangedAt { get; set; }

    /// <summary>Block up to which the chain was contiguous and correct in the last reconcile pass.</summary>
    public BlockId? Whole { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ulong WholeFrom { get; set; }

    /// <summary>The fork choice store. Null in documents of b6754b9c and earlier.</summary>
    public ForkChoiceStoreEntry? Evidence { get; set; }

    /// <summary>Creates the document for a head state; the caller adds the signers.</summary>
    public static HeadDocument Of(PersistedHeadState record, ChainHeads view) => new()
    {
        From = record.From,
        Depth = record.Depth,
        Solid = view.ContiguousHead,
        Unsafe = HeadEntry.Of(view.Unsafe?.Id.Number < record.Inputs.Safe?.Id.Number
            ? Decided(record.Inputs.Safe, null, view)
            : view.Unsafe),
        Safe = HeadEntry.Of(Decided(record.Inputs.Safe, view.Safe, view)),
        Finalized = HeadEntry.Of(Decided(record.Inputs.Finalized, view.Finalized, view)),
        Excluded = view.Rejected.Count > 0 ? [.. view.Rejected] : null,
        Filling =
        [
            .. record.Backfills.Select(static f => new FillingEntry
            {
                RangeId = f.Key, First = f.Value.Range.First, Last = f.Value.Top, Below = f.Value.Below,
                IsClaim = f.Value.IsClaim, Purpose = f.Value.Purpose,
            }),
        ],
        Reorganisations = [.. record.Reorgs],
        ChangesSeen = record.ChangesSeen,
        Whole = record.ContiguousHead,
        WholeFrom = record.ContiguousFrom,
        Evidence = ForkChoiceStoreEntry.From(record.Inputs),
    };

    /// <summary>The safe and finalized heads are persisted before they are published, so the view may be older.</summary>
    private static Head? Decided(L2BlockRef? decided, Head? published, ChainHeads view)
    {
        if (decided is not { } block) return null;
        return block.Id == published?.Id ? published : new Head(block, HeadSource.TrustedSource, view.Unsafe?.Since ?? default);
    }

    /// <summary>Returns the heads that were last published.</summary>
    public ChainHeads ToView() => new()
    {
        ContiguousHead = Solid,
        Unsafe = Unsafe?.ToHead(),
        Safe = Safe?.ToHead(),
        Finalized = Finalized?.ToHead(),
        PersistedRejected = Excluded ?? [],
    };

    public PersistedHeadState ToRecord() => new()
    {
        Inputs = Evidence?.ToStore(Safe?.ToHead().Block) ?? MigrateLegacyState(),
        From = From,
        Depth = Depth,
        ContiguousHead = Evidence is null ? Solid : Whole,
        ContiguousFrom = Evidence is null ? From ?? 0 : WholeFrom,
        Backfills = Filling.ToImmutableDictionary(
            static f => f.RangeId,
            static f => new Gap(new BlockRange(f.First, f.Last.Number), f.Last.Hash, f.Below, f.IsClaim, f.Purpose)),
        Reorgs = [.. Reorganisations],
        ChangesSeen = ChangesSeen,
    };

    public sealed class HeadEntry
    {
        public BlockId Block { get; set; }

        public Hash32 ParentHash { get; set; }

        public ulong Timestamp { get; set; }

        public BlockId? L1Origin { get; set; }

        public ulong SequenceNumber { get; set; }

        public HeadSource By { get; set; }

        public DateTimeOffset Since { get; set; }

        public static HeadEntry? Of(Head? head) => head is not { } h ? null : new HeadEntry
        {
            Block = h.Id,
            ParentHash = h.Block.ParentHash,
            Timestamp = h.Block.Timestamp,
            L1Origin = h.Block.L1Origin,
            SequenceNumber = h.Block.SequenceNumber,
            By = h.By,
            Since = h.Since,
        };

        public Head ToHead() => new(new L2BlockRef(Block, ParentHash, Timestamp, L1Origin, SequenceNumber), By, Since);
    }

    public sealed class FillingEntry
    {
        public string RangeId { get; set; } = "";

        public ulong First { get; set; }

        public BlockId Last { get; set; }

        public BlockId? Below { get; set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsClaim { get; set; }

        /// <summary>
        /// None in documents of older versions, which requested many ranges at a time. Those ranges are ended, and the missing
        /// blocks are requested again.
        /// </summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        [JsonPropertyName("Wish")]
        public GapPurpose Purpose { get; set; }
    }
}
