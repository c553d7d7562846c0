using System.Collections.Immutable;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.Choosing;

/// <summary>Who said what about the tip of a chain, and when. <see cref="Choice"/> says what follows from it.</summary>
/// <remarks>
/// <code>
/// the sequencer    Signed     the newest block of each branch that it signed
/// the sources      Word       what they said last, together; Named: blocks of their chain up to their safe one
/// the clients      Clients    which block each of them executed last, and which one it calls invalid
/// we ourselves     Final      what clients were told; Replaced, Apart, Disputed: where sources and sequencer parted
/// </code>
/// Never changed in place: whoever keeps an older one can tell whether anything is new.
/// </remarks>
public sealed record Evidence
{
    private const int SignedMax = 32, ReplacedMax = 64, NamedMax = 32, ClientsMax = 1_024, InvalidMax = 8;

    /// <summary>A client that has said nothing for so long is gone, or is another one now.</summary>
    private static readonly TimeSpan ClientKeptFor = TimeSpan.FromMinutes(2);

    /// <summary>Whoever repeats an older block says nothing about where the sequencer stands.</summary>
    private const long SpeakingAgeMax = 60;

    public ImmutableList<SignedBranch> Signed { get; init; } = [];

    /// <summary>When a new block was heard with the sequencer's signature, or this process began.</summary>
    public Instant SpokeAt { get; init; }

    /// <summary>How far the time of day was set since the clock began that all times here are of.</summary>
    public TimeSpan ClockSet { get; init; }

    /// <summary>True if the sequencer had been silent for hours when somebody chose last: a new process does not begin to wait
    /// anew.</summary>
    public bool HasCeased { get; init; }

    /// <summary>True if a signature was ever heard.</summary>
    public bool HasSpoken { get; init; }

    /// <summary>Their last word as a whole: all its blocks are of one chain.</summary>
    public SourceAgreement Word { get; init; }

    /// <summary>The newest block that the sources told last, if ever.</summary>
    public L2BlockRef? Unsafe { get; init; }

    /// <summary>The safe block that the sources told last, if ever.</summary>
    public L2BlockRef? Safe { get; init; }

    /// <summary>Blocks that the sources named, ascending, up to their safe one.</summary>
    public ImmutableList<L2BlockRef> Named { get; init; } = [];

    /// <summary>By their names.</summary>
    public ImmutableDictionary<string, ClientEvidence> Clients { get; init; } = ImmutableDictionary<string, ClientEvidence>.Empty;

    /// <summary>Signed blocks in whose place the sources have others.</summary>
    public ImmutableList<BlockId> Replaced { get; init; } = [];

    /// <summary>How high the sequencer was when it and the sources were first seen on different branches; null while they are
    /// on one.</summary>
    public ulong? Apart { get; init; }

    /// <summary>The height at which both had different blocks in a dispute; null once they have the same one there.</summary>
    public ulong? Disputed { get; init; }

    /// <summary>The top of the last range that an administrator ordered.</summary>
    public L2BlockRef? Ordered { get; init; }

    /// <summary>What clients were told as final. It never goes back.</summary>
    public L2BlockRef? Final { get; init; }

    /// <summary>The highest block that the sequencer signed, right or wrong.</summary>
    public BlockId? Lead => Signed.MaxBy(static s => s.Tip.Id.Number)?.Tip.Id;

    /// <summary>All blocks that are named here with their parents.</summary>
    public IEnumerable<L2BlockRef> Blocks => Signed.Select(static s => s.Tip).Concat(Named).Concat(
        new[] { Unsafe, Safe, Ordered, Final, Word.Unsafe, Word.Safe, Word.Finalized, Word.At }.OfType<L2BlockRef>());

    /// <summary>A process begins with what a former one wrote. The clock may have been set back in between.</summary>
    public Evidence Begin(Instant now) => this with
    {
        SpokeAt = HasCeased ? now - Finality.Ceased : now,
        ClockSet = default,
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
        now.TimeOfDay(ClockSet).ToUnixTimeSeconds() - (long)block.Timestamp <= SpeakingAgeMax;

    /// <summary>The sequencer signed a block. It takes the place of its parent.</summary>
    public Evidence Hear(L2BlockRef block, Instant now)
    {
        if (block.Id.Number <= Final?.Id.Number) return this with { HasSpoken = true };
        Evidence heard = this with { HasSpoken = true, SpokeAt = IsNew(block, now) ? now : SpokeAt };
        if (Signed.Exists(s => s.Tip.Id == block.Id)) return heard;
        ImmutableList<SignedBranch> signed = Signed.RemoveAll(s => s.Tip.Id.Hash == block.ParentHash)
            .Add(new SignedBranch(block, now));
        return heard with
        {
            Signed = signed.Count <= SignedMax ? signed : signed.Remove(signed.MinBy(static s => s.Tip.Id.Number)!),
        };
    }

    /// <summary>The sources said something.</summary>
    public Evidence Tell(in SourceAgreement word)
    {
        L2BlockRef? safe = word.Safe ?? Safe;
        SortedDictionary<ulong, L2BlockRef> named = [];
        L2BlockRef? at = word.Safe is null ? null : word.At;   // else it may be of another chain than the safe block
        foreach (L2BlockRef? block in (L2BlockRef?[])[.. Named, word.Finalized, word.Safe, at])
        {
            if (block is { } b && !(b.Id.Number > safe?.Id.Number)) named[b.Id.Number] = b;
        }

        return this with { Word = word, Unsafe = word.Unsafe ?? Unsafe, Safe = safe, Named = [.. named.Values] };
    }

    /// <summary>An execution client says where it stands. What it called invalid before counts on, until it is another version
    /// or was resumed.</summary>
    public Evidence Take(ClientWord said, Instant now)
    {
        ClientEvidence? before = Clients.GetValueOrDefault(said.Node);
        if (before is null && Clients.Count >= ClientsMax) return this;
        ClientWait? waits = said.IsWitness || said.Executed is not { } head ? null
            : before?.Said.Run == said.Run && before.Waits?.On == head ? before.Waits : new ClientWait(head, now);

        // A client that goes back has executed its blocks all the same, unless it refuses one of them now. A witness cannot say
        // that, so only what it has counts.
        if (before?.Said.Executed is { } had && had.Number > (said.Executed?.Number ?? 0)
            && !(said.Refused?.Number <= had.Number) && (!said.IsWitness || said.Executed is null))
            said = said with { Executed = had };
        ImmutableList<InvalidWord> invalid = before?.Said.Run == said.Run ? before.Invalid : [];
        if (said.Refused is { } block && !invalid.Exists(i => i.Block == block))
            invalid = invalid.RemoveRange(0, Math.Max(0, invalid.Count - InvalidMax + 1)).Add(new InvalidWord(block, now));
        return this with { Clients = Clients.SetItem(said.Node, new ClientEvidence(said, invalid, now, waits)) };
    }

    /// <summary>Forgets clients that have fallen silent.</summary>
    public Evidence Forget(Instant now)
    {
        string[] gone =
            [.. Clients.Where(c => !c.Value.Said.IsKept && now - c.Value.At >= ClientKeptFor).Select(static c => c.Key)];
        return gone.Length == 0 ? this : this with { Clients = Clients.RemoveRange(gone) };
    }

    /// <summary>There is no trusted source any more.</summary>
    public Evidence ForgetSources() => (Word.IsEmpty, Unsafe, Safe, Replaced.Count) is (true, null, null, 0) ? this
        : this with { Word = default, Unsafe = null, Safe = null, Named = [], Replaced = [], Apart = null, Disputed = null };

    /// <summary>Keeps what a choice has found, and drops what it has settled.</summary>
    public Evidence Settle(Choice choice, Ancestry tree, Instant now)
    {
        BlockId? top = Lead;
        L2BlockRef? final = choice.Final is not { } id || id == Final?.Id ? Final : Blocks.First(b => b.Id == id);
        ulong settled = final?.Id.Number ?? 0;
        return this with
        {
            Final = final,
            HasCeased = now - SpokeAt >= Finality.Ceased,
            Apart = choice.Parting.Since,
            Disputed = choice.Parting.Disputed > settled ? choice.Parting.Disputed : null,
            Replaced = [.. choice.Replaced.Where(r => r.Number > settled).TakeLast(ReplacedMax)],
            Signed = Signed.RemoveAll(
                s => s.Tip.Id != top && (s.Tip.Id.Number <= settled || tree.Descends(top!.Value, s.Tip.Id))),
            Clients = Clients.Values.Any(c => c.Invalid.Exists(i => i.Block.Number <= settled))
                ? Clients.ToImmutableDictionary(static c => c.Key, c => c.Value with
                {
                    Invalid = c.Value.Invalid.RemoveAll(i => i.Block.Number <= settled),
                })
                : Clients,
            Named = Near(
                Named.RemoveAll(n => n.Id.Number < settled || (Safe is { } safe && tree.AreKin(safe.Id, n.Id) == false)),
                choice.Parting.Differs),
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
public sealed record ClientEvidence(
    ClientWord Said, ImmutableList<InvalidWord> Invalid, Instant At, ClientWait? Waits = null);

/// <summary>The block on which a client waits for the next one, and since when.</summary>
public readonly record struct ClientWait(BlockId On, Instant Since);

/// <summary>A block that a client calls invalid, and since when.</summary>
public readonly record struct InvalidWord(BlockId Block, Instant Since);
