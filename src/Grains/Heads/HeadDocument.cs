using System.Collections.Immutable;
using System.Text.Json.Serialization;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Grains.Storing;
using OpSync.Sync.Heads;
using OpSync.Sync.Heads.Choosing;

namespace OpSync.Grains.Heads;

/// <summary>What the grain that follows a chain persists.</summary>
internal sealed class HeadDocument : IDocument
{
    public static int CurrentVersion => 1;

    public ulong? From { get; set; }

    public ulong Depth { get; set; }

    public BlockId? Solid { get; set; }

    public HeadEntry? Unsafe { get; set; }

    public HeadEntry? Safe { get; set; }

    public HeadEntry? Finalized { get; set; }

    public List<FillingEntry> Filling { get; set; } = [];

    public List<Reorganisation> Reorganisations { get; set; } = [];

    /// <summary>The highest block that the sequencer signed, with nothing missing below it.</summary>
    public BlockId? Signed { get; set; }

    /// <summary>Set while the trusted sources and the sequencer are on different branches.</summary>
    public SourceDispute? Dispute { get; set; }

    /// <summary>The last change of stored blocks that was told to readers.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long ChangesSeen { get; set; }

    /// <summary>Signed blocks that are wrong; null for none.</summary>
    public RefusedEntry? Refused { get; set; }

    /// <summary>The signer as L1 named it last, in hex.</summary>
    public string? Signer { get; set; }

    public string? PreviousSigner { get; set; }

    public DateTimeOffset SignerChangedAt { get; set; }

    /// <summary>Up to here the chain was whole and right at the last look.</summary>
    public BlockId? Whole { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ulong WholeFrom { get; set; }

    /// <summary>Who said what. Null in documents of versions that kept only what followed from it, which is in the members
    /// above. These are still written, and such a version can go on with them.</summary>
    public EvidenceEntry? Evidence { get; set; }

    /// <summary>The document of a record; the signers are added by the caller.</summary>
    /// <param name="view">What people are told.</param>
    /// <param name="choice">Why; null before the first look.</param>
    public static HeadDocument Of(HeadRecord record, FollowRecord view, Choice? choice) => new()
    {
        From = record.From,
        Depth = record.Depth,
        Solid = view.Solid,
        Unsafe = HeadEntry.Of(view.Unsafe),
        Safe = HeadEntry.Of(view.Safe),
        Finalized = HeadEntry.Of(FinalOf(record, view)),
        Signed = view.Signed,
        Dispute = view.Dispute,
        Refused = RefusedEntry.Of(record.Evidence, choice, hasSafe: view.Safe is not null),
        Filling =
        [
            .. record.Filling.Select(static f => new FillingEntry
            {
                RangeId = f.Key, First = f.Value.Range.First, Last = f.Value.Top, Below = f.Value.Below,
                IsClaim = f.Value.IsClaim, Wish = f.Value.Wish,
            }),
        ],
        Reorganisations = [.. record.Reorganisations],
        ChangesSeen = record.ChangesSeen,
        Whole = record.Whole,
        WholeFrom = record.WholeFrom,
        Evidence = EvidenceEntry.Of(record.Evidence),
    };

    /// <summary>A final block is written before anybody is told of it.</summary>
    private static Head? FinalOf(HeadRecord record, FollowRecord view) =>
        record.Evidence.Final is not { } final || final.Id == view.Finalized?.Id ? view.Finalized
            : new Head(final, HeadSource.TrustedSource, view.Unsafe?.Since ?? default);

    /// <summary>What people were told last.</summary>
    public FollowRecord ToView()
    {
        FollowRecord view = new()
        {
            From = From,
            Depth = Depth,
            Solid = Solid,
            Unsafe = Unsafe?.ToHead(),
            Safe = Safe?.ToHead(),
            Finalized = Finalized?.ToHead(),
            Signed = Signed,
            Dispute = Dispute,
            ChangesSeen = ChangesSeen,
        };
        view.Reorganisations.AddRange(Reorganisations);
        return view;
    }

    public HeadRecord ToRecord() => new()
    {
        Evidence = Evidence?.ToEvidence() ?? FindEvidence(),
        From = From,
        Depth = Depth,
        Whole = Evidence is null ? Solid : Whole,
        WholeFrom = Evidence is null ? From ?? 0 : WholeFrom,
        Filling = Filling.ToImmutableDictionary(
            static f => f.RangeId,
            static f => new Gap(new BlockRange(f.First, f.Last.Number), f.Last.Hash, f.Below, f.IsClaim, f.Wish)),
        Reorganisations = [.. Reorganisations],
        ChangesSeen = ChangesSeen,
    };

    /// <summary>What somebody must have said, by what a former version made of it.</summary>
    private Evidence FindEvidence()
    {
        BlockId[] called = [.. Refused?.Called ?? (Safe is null ? Refused?.Roots : null) ?? []];
        Evidence found = new()
        {
            HasSpoken = Signed is not null || Unsafe?.By == HeadSource.Signature,
            Final = Finalized?.ToHead().Block,
            Replaced = [.. (Refused?.Roots ?? []).Except(called)],

            // In a dispute, the safe block was the last one that both had. The sources say theirs again.
            Apart = Dispute?.First,
            Disputed = Dispute?.First,
            Safe = Dispute is null ? Safe?.ToHead().Block : null,
            Clients = EvidenceEntry.Restore(called),
        };
        return Unsafe?.ToHead() is not { } head ? found : head.By switch
        {
            HeadSource.Signature => found with { Signed = [new SignedBranch(head.Block, (Instant)head.Since)] },
            HeadSource.Administrator => found with { Ordered = head.Block },
            _ => found with { Unsafe = head.Block },
        };
    }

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

        /// <summary>None in documents of versions that asked for many ranges at a time. Those end, and what is missing is asked
        /// for anew.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public GapWish Wish { get; set; }
    }

    public sealed class RefusedEntry
    {
        public List<BlockId> Roots { get; set; } = [];

        public List<BlockId> Tips { get; set; } = [];

        public ulong Highest { get; set; }

        /// <summary>Roots that only execution clients contradict; null for none. Without a safe head there is no source, so these
        /// are all of them, and former versions did not say it.</summary>
        public List<BlockId>? Called { get; set; }

        public static RefusedEntry? Of(Evidence evidence, Choice? choice, bool hasSafe)
        {
            IReadOnlyList<BlockId> replaced = evidence.Replaced;
            BlockId[] wrong = [.. replaced.Union(choice?.Wrong.Except(choice.Replaced) ?? [])];
            return wrong.Length == 0 ? null : new RefusedEntry
            {
                Roots = [.. wrong],
                Highest = Math.Max(wrong.Max(static w => w.Number), evidence.Lead?.Number ?? 0),
                Called = !hasSafe || wrong.Length == replaced.Count ? null : [.. wrong.Except(replaced)],
            };
        }
    }
}
