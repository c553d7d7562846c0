using System.Collections.Immutable;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>Who said what about the tip of a chain, and when. <see cref="ForkChoiceResult"/> says what follows from it.</summary>
/// <remarks>
/// <code>
/// the sequencer    Signed     the newest block of each branch that it signed
/// the sources      Word       what they said last, together; Named: blocks of their chain up to their safe one
/// the clients      Clients    which block each of them executed last, and which one it calls invalid
/// we ourselves     Final      what clients were told; Replaced, Apart, Disputed: where sources and sequencer parted
/// </code>
/// Never changed in place: whoever keeps an older one can tell whether anything is new.
/// </remarks>
public sealed record ForkChoiceStore
{
    private const int SignedMax = 32, ReplacedMax = 64, NamedMax = 32, ClientsMax = 1_024, InvalidMax = 8;

    /// <summary>A client that has said nothing for so long is gone, or is another one now.</summary>
    private static readonly TimeSpan ClientExpiry = TimeSpan.FromMinutes(2);

    /// <summary>Whoever repeats an older block says nothing about where the sequencer stands.</summary>
    private const long FreshAgeMax = 60;

    public ImmutableList<SignedBranch> Signed { get; init; } = [];

    /// <summary>When a new block was heard with the sequencer's signature, or this process began.</summary>
    public Instant LastSignedAt { get; init; }

    /// <summary>How far the time of day was set since the clock began that all times here are of.</summary>
    public TimeSpan ClockAdjustment { get; init; }

    /// <summary>True if the sequencer had been silent for hours when somebody chose last: a new process does not begin to wait
    /// anew.</summary>
    public bool IsSequencerInactive { get; init; }

    /// <summary>True if a signature was ever heard.</summary>
    public bool HasSeenSignature { get; init; }

    /// <summary>Their last word as a whole: all its blocks are of one chain.</summary>
    public QuorumHeads Quorum { get; init; }

    /// <summary>The newest block that the sources told last, if ever.</summary>
    public L2BlockRef? Unsafe { get; init; }

    /// <summary>The safe block that the sources told last, if ever.</summary>
    public L2BlockRef? Safe { get; init; }

    /// <summary>Blocks that the sources named, ascending, up to their safe one.</summary>
    public ImmutableList<L2BlockRef> SourceBlocks { get; init; } = [];

    /// <summary>By their names.</summary>
    public ImmutableDictionary<string, ClientObservation> Clients { get; init; } =
        ImmutableDictionary<string, ClientObservation>.Empty;

    /// <summary>Signed blocks in whose place the sources have others.</summary>
    public ImmutableList<BlockId> Replaced { get; init; } = [];

    /// <summary>How high the sequencer was when it and the sources were first seen on different branches; null while they are
    /// on one.</summary>
    public ulong? DivergedAt { get; init; }

    /// <summary>The height at which both had different blocks in a dispute; null once they have the same one there.</summary>
    public ulong? Disputed { get; init; }

    /// <summary>The top of the last range that an administrator ordered.</summary>
    public L2BlockRef? AdminTarget { get; init; }

    /// <summary>What clients were told as final. It never goes back.</summary>
    public L2BlockRef? Finalized { get; init; }

    /// <summary>The highest block that the sequencer signed, right or wrong.</summary>
    public BlockId? HighestSigned => Signed.MaxBy(static s => s.Tip.Id.Number)?.Tip.Id;

    /// <summary>All blocks that are named here with their parents.</summary>
    public IEnumerable<L2BlockRef> Blocks => Signed.Select(static s => s.Tip).Concat(SourceBlocks).Concat(
        new[]
        {
            Unsafe, Safe, AdminTarget, Finalized, Quorum.Unsafe, Quorum.Safe, Quorum.Finalized, Quorum.At
        }.OfType<L2BlockRef>());

    /// <summary>A process begins with what a former one wrote. The clock may have been set back in between.</summary>
    public ForkChoiceStore Restore(Instant now) => this with
    {
        LastSignedAt = IsSequencerInactive ? now - FinalityRule.SequencerTimeout : now,
        ClockAdjustment = default,
        Signed = [.. Signed.Select(s => s with { HeardAt = Earlier(s.HeardAt, now) })],
        Clients = Clients.ToImmutableDictionary(static c => c.Key, c => c.Value with
        {
            At = now,
            Waits = null,
            Invalid = [.. c.Value.Invalid.Select(i => i with { Since = Earlier(i.Since, now) })],
        }),
    };

    /// <summary>True if a block was made just now.</summary>
    public bool IsNew(L2BlockRef block, Instant now) =>
        now.TimeOfDay(ClockAdjustment).ToUnixTimeSeconds() - (long)block.Timestamp <= FreshAgeMax;

    /// <summary>The sequencer signed a block. It takes the place of its parent.</summary>
    public ForkChoiceStore WithSignedBlock(L2BlockRef block, Instant now)
    {
        if (block.Id.Number <= Finalized?.Id.Number) return this with { HasSeenSignature = true };
        ForkChoiceStore updated = this with { HasSeenSignature = true, LastSignedAt = IsNew(block, now) ? now : LastSignedAt };
        if (Signed.Exists(s => s.Tip.Id == block.Id)) return updated;
        ImmutableList<SignedBranch> signed = Signed.RemoveAll(s => s.Tip.Id.Hash == block.ParentHash)
            .Add(new SignedBranch(block, now));
        return updated with
        {
            Signed = signed.Count <= SignedMax ? signed : signed.Remove(signed.MinBy(static s => s.Tip.Id.Number)!),
        };
    }

    /// <summary>The sources said something.</summary>
    public ForkChoiceStore WithQuorum(in QuorumHeads quorum)
    {
        L2BlockRef? safe = quorum.Safe ?? Safe;
        SortedDictionary<ulong, L2BlockRef> named = [];
        L2BlockRef? at = quorum.Safe is null ? null : quorum.At;   // else it may be of another chain than the safe block
        foreach (L2BlockRef? block in (L2BlockRef?[])[.. SourceBlocks, quorum.Finalized, quorum.Safe, at])
        {
            if (block is { } b && !(b.Id.Number > safe?.Id.Number)) named[b.Id.Number] = b;
        }

        return this with { Quorum = quorum, Unsafe = quorum.Unsafe ?? Unsafe, Safe = safe, SourceBlocks = [.. named.Values] };
    }

    /// <summary>An execution client says where it stands. What it called invalid before counts on, until it is another version
    /// or was resumed.</summary>
    public ForkChoiceStore WithClientStatus(ClientHeadStatus status, Instant now)
    {
        ClientObservation? before = Clients.GetValueOrDefault(status.Node);
        if (before is null && Clients.Count >= ClientsMax) return this;
        ClientPendingBlock? waits = status.IsWitness || status.Executed is not { } head ? null
            : before?.Said.Run == status.Run && before.Waits?.On == head ? before.Waits : new ClientPendingBlock(head, now);

        // A client that goes back has executed its blocks all the same, unless it refuses one of them now. A witness cannot say
        // that, so only what it has counts.
        if (before?.Said.Executed is { } had && had.Number > (status.Executed?.Number ?? 0)
            && !(status.Refused?.Number <= had.Number) && (!status.IsWitness || status.Executed is null))
            status = status with { Executed = had };
        ImmutableList<InvalidBlockVote> invalid = before?.Said.Run == status.Run ? before.Invalid : [];
        if (status.Refused is { } block && !invalid.Exists(i => i.Block == block))
            invalid = invalid.RemoveRange(0, Math.Max(0, invalid.Count - InvalidMax + 1)).Add(new InvalidBlockVote(block, now));
        return this with { Clients = Clients.SetItem(status.Node, new ClientObservation(status, invalid, now, waits)) };
    }

    /// <summary>Forgets clients that have fallen silent.</summary>
    public ForkChoiceStore ExpireClients(Instant now)
    {
        string[] gone =
            [.. Clients.Where(c => !c.Value.Said.IsKept && now - c.Value.At >= ClientExpiry).Select(static c => c.Key)];
        return gone.Length == 0 ? this : this with { Clients = Clients.RemoveRange(gone) };
    }

    /// <summary>There is no trusted source any more.</summary>
    public ForkChoiceStore ClearSources() => (Quorum.IsEmpty, Unsafe, Safe, Replaced.Count) is (true, null, null, 0) ? this
        : this with
        {
            Quorum = default,
            Unsafe = null,
            Safe = null,
            SourceBlocks = [],
            Replaced = [],
            DivergedAt = null,
            Disputed = null
        };

    /// <summary>Keeps what a choice has found, and drops what it has settled.</summary>
    public ForkChoiceStore Apply(ForkChoiceResult choice, AncestryIndex ancestry, Instant now)
    {
        BlockId? top = HighestSigned;
        L2BlockRef? final = choice.Finalized is not { } id || id == Finalized?.Id ? Finalized : Blocks.First(b => b.Id == id);
        ulong settled = final?.Id.Number ?? 0;
        return this with
        {
            Finalized = final,
            IsSequencerInactive = now - LastSignedAt >= FinalityRule.SequencerTimeout,
            DivergedAt = choice.Divergence.Since,
            Disputed = choice.Divergence.Disputed > settled ? choice.Divergence.Disputed : null,
            Replaced = [.. choice.Replaced.Where(r => r.Number > settled).TakeLast(ReplacedMax)],
            Signed = Signed.RemoveAll(
                s => s.Tip.Id != top && (s.Tip.Id.Number <= settled || ancestry.Descends(top!.Value, s.Tip.Id))),
            Clients = Clients.Values.Any(c => c.Invalid.Exists(i => i.Block.Number <= settled))
                ? Clients.ToImmutableDictionary(static c => c.Key, c => c.Value with
                {
                    Invalid = c.Value.Invalid.RemoveAll(i => i.Block.Number <= settled),
                })
                : Clients,
            SourceBlocks = Near(
                SourceBlocks.RemoveAll(
                    n => n.Id.Number < settled || (Safe is { } safe && ancestry.AreOnSameBranch(safe.Id, n.Id) == false)),
                choice.Divergence.FirstDivergent),
        };
    }

    /// <summary>Of the named blocks, those around the place where the sources and the sequencer part.</summary>
    private static ImmutableList<L2BlockRef> Near(ImmutableList<L2BlockRef> named, BlockId? differs)
    {
        if (named.Count <= NamedMax) return named;
        int at = differs is { } d ? named.FindIndex(n => n.Id == d) + 1 : named.Count;
        int first = Math.Max(0, at - (NamedMax / 2));
        return named.GetRange(first, Math.Min(NamedMax, named.Count - first));
    }

    private static Instant Earlier(Instant one, Instant other) => one < other ? one : other;
}

/// <summary>A branch that the sequencer signed.</summary>
/// <param name="Tip">Its newest block.</param>
public sealed record SignedBranch(L2BlockRef Tip, Instant HeardAt);

/// <summary>What an execution client said last.</summary>
/// <param name="Invalid">Blocks that it calls invalid.</param>
/// <param name="Waits">Null while it is away, and of a witness.</param>
public sealed record ClientObservation(
    ClientHeadStatus Said, ImmutableList<InvalidBlockVote> Invalid, Instant At, ClientPendingBlock? Waits = null);

/// <summary>The block on which a client waits for the next one, and since when.</summary>
public readonly record struct ClientPendingBlock(BlockId On, Instant Since);

/// <summary>A block that a client calls invalid, and since when.</summary>
public readonly record struct InvalidBlockVote(BlockId Block, Instant Since);
