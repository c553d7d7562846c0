using System.Collections.Immutable;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Heads.Choosing;

/// <summary>Follows the tip of one chain: whatever is heard goes into the evidence, and a look compares what follows from it with
/// what readers have, and does the first things that differ.</summary>
/// <remarks>
/// <code>
/// heard, told ──► Evidence ──► Choice ──► look:   1  show what belongs to the head's chain, if it is stored
///                    ▲            │               2  hide what is wrong
///                    └── settled ─┘               3  give ranks, and have the rest fetched
/// </code>
/// Nothing else remembers what was begun: where the store fails or the process ends, the next look finds the same again. What
/// must outlive the process is written before it is done. Ranks in the store are output; only "final" is ever obeyed.
/// </remarks>
/// <param name="write">Makes the record durable.</param>
public sealed class HeadLook(
    ChainSpec chain, ChainFollowing following, IHeadStore store, IHeadRanges ranges, Func<HeadRecord, ValueTask> write,
    HeadRecord record, Instant now)
{
    /// <summary>Pause between two looks if nothing new is heard: while something is missing or wrong, and while all is
    /// well.</summary>
    private static readonly TimeSpan BusyPause = TimeSpan.FromSeconds(2), CalmPause = TimeSpan.FromSeconds(10);

    /// <summary>Readers keep another branch for so long while the head's is fetched. If nobody has that, they get what is there
    /// of it.</summary>
    private static readonly TimeSpan FetchTime = TimeSpan.FromSeconds(8);

    /// <summary>What is lost with a crash is soon heard again, so it is written this often at most.</summary>
    private static readonly TimeSpan WritePause = TimeSpan.FromSeconds(5);

    private const int RoundsMax = 16;

    // All of these may be lost at any moment.
    private readonly StoredBranches _stored = new(store, chain);
    private readonly SourceSwings _swings = new();
    private readonly HeadFetch _fetch = new(ranges);
    private HeadRecord _written = record;
    private Instant _writtenAt = now, _nextLook = now;
    private Instant _wholeAt = now;   // when readers had the head last, with all below it
    private Instant? _lackedAt;       // since when they do not have the head itself
    private SourceAgreement? _told;
    private bool _isNew = true;   // something was heard that no look has weighed yet

    private Ancestry Tree => _stored.Tree;

    /// <summary>What outlives the process.</summary>
    public HeadRecord Record { get; private set; } = record with { Evidence = record.Evidence.Begin(now) };

    /// <summary>What everybody is told.</summary>
    public ChainHeads Heads { get; private set; } = new();

    /// <summary>True while signed blocks are refused, or that is not known yet.</summary>
    public bool IsCareful => Heads.Choice?.IsCareful
        ?? (Record.Evidence.Replaced.Count > 0 || Record.Evidence.Clients.Values.Any(static c => !c.Invalid.IsEmpty));

    /// <summary>True if nobody passes on what the sequencer signs.</summary>
    public bool IsUnheard { get; set; }

    /// <summary>How far the time of day was set since the clock began that all times here are of. Blocks bear the time of
    /// day.</summary>
    public TimeSpan ClockSet
    {
        get => Record.Evidence.ClockSet;
        set => Record = value == ClockSet ? Record : Record with { Evidence = Record.Evidence with { ClockSet = value } };
    }

    /// <summary>The block of a height that the sequencer signed, or built on; null if that is not known.</summary>
    public Hash32? SignedAt(ulong height)
    {
        if (Record.Evidence.Lead is not { } signed || signed.Number < height) return null;
        bool isReplaced = Heads.Choice?.Replaced.Any(r => r.Number <= height && Tree.Descends(signed, r)) == true;
        BlockId at = Tree.Down(signed, height);
        return at.Number == height && !isReplaced ? at.Hash : null;
    }

    /// <summary>The sequencer signed a block. Nearly always it is the next one and readers have it: then it is the head, and
    /// nothing else is to be done.</summary>
    public async ValueTask HearAsync(L2BlockRef block, Instant now)
    {
        // A signer whose key was stolen counts for a while after its successor. A block that nobody reaches would stay the head.
        ulong highest = chain.ExpectedNumberAt(block.Timestamp) ?? chain.Genesis.Number;
        bool isPossible = block.Id.Number <= highest;
        Heads = Heads with { Impossible = isPossible ? null : (block.Id.Number, highest) };
        if (!isPossible) return;

        Tree.Learn(new KnownBlock(block));

        // The chain is kept from the first block on that was ever heard. An old one does not count where a source knows better.
        bool isFirst = Record.Evidence.IsNew(block, now) || (_told is null && Record.Evidence.Unsafe is null);
        if (Record.From is null && isFirst) Record = Record.Reach(block.Id, chain, following.Depth);
        ImmutableList<SignedBranch> known = Record.Evidence.Signed;
        Record = Record with { Evidence = Record.Evidence.Hear(block, now) };
        if (Record.Evidence.Signed == known) return;   // another silo has told of it
        bool wasNew = _isNew;
        _isNew = true;
        BlockId parent = new KnownBlock(block).Parent;
        if (Heads.Unsafe?.Id != parent || !await _stored.IsReadAsync(block.Id)) return;
        Heads = Heads with
        {
            Unsafe = new Head(block, HeadSource.Signature, now.TimeOfDay(ClockSet)),
            Whole = Heads.Whole == parent ? block.Id : Heads.Whole,
        };
        (_lackedAt, _isNew) = (null, wasNew);
    }

    /// <summary>The trusted sources said something. The next look weighs it.</summary>
    public void Tell(in SourceAgreement word) => (_told, _isNew) = (word, true);

    /// <summary>An execution client says where it stands.</summary>
    public void Take(ClientWord word, Instant now)
    {
        ClientEvidence? before = Record.Evidence.Clients.GetValueOrDefault(word.Node);
        Record = Record with { Evidence = Record.Evidence.Take(word, now) };
        _isNew |= before?.Invalid.Count != Record.Evidence.Clients.GetValueOrDefault(word.Node)?.Invalid.Count;
    }

    /// <summary>There is no trusted source any more.</summary>
    public void ForgetSources()
    {
        Evidence left = Record.Evidence.ForgetSources();
        if (left == Record.Evidence) return;
        (Record, _told, _isNew) = (Record with { Evidence = left }, null, true);
    }

    /// <summary>A range that an administrator ordered is complete up to a block.</summary>
    public void Reach(L2BlockRef block)
    {
        Record = Record with { Evidence = Record.Evidence with { Ordered = block } };
        _isNew = true;
    }

    /// <summary>A range has ended, or there is another reason to look at once.</summary>
    public void Wake() => _isNew = true;

    /// <summary>Looks if there is a reason to. Otherwise it only asks whether others have changed blocks.</summary>
    public async ValueTask TickAsync(Instant now)
    {
        _isNew |= await HasChangedAsync(now, byOthers: true);

        // Another process may follow the chain by now. Then this write fails, and what that one did is not undone.
        if (Record.ChangesSeen != _written.ChangesSeen) await WriteAsync(now);
        if (following.IsOn && (_isNew || now >= _nextLook)) await LookAsync(now);
        if (!ReferenceEquals(Record, _written) && now - _writtenAt >= WritePause) await WriteAsync(now);
    }

    /// <summary>Somebody who counts more than a signature has replaced the newest block. That holds until the sequencer signs a
    /// higher one. Where nobody vouches for a chain, it is all that is known.</summary>
    private async ValueTask YieldAsync(BranchChange made)
    {
        BlockId newest = Heads.Unsafe?.Id ?? Record.Whole ?? made.Left;
        if (made.Left != newest || made.Taken.Number < made.First
            || await store.FindBelowAsync(made.Taken, made.Taken.Number, TrustRank.Configured) is null
            || await _stored.FindAsync(made.Taken) is not { } taken) return;
        Evidence left = Record.Evidence;
        left = left with { Ordered = taken.Block, Signed = left.Signed.RemoveAll(s => s.Tip.Id == made.Left) };
        Record = Record with { Evidence = left };
    }

    /// <summary>Takes note of what readers lost, whoever took it from them.</summary>
    private async ValueTask<bool> HasChangedAsync(Instant now, bool byOthers = false)
    {
        if (BranchChange.Merge(await store.ReadChangesAsync(Record.ChangesSeen)) is not { } change) return false;
        if (byOthers) await YieldAsync(change);
        Record = Record.Note(change, now.TimeOfDay(ClockSet));
        _stored.ForgetRanks();
        return true;
    }

    private async ValueTask LookAsync(Instant now)
    {
        _isNew = true;   // until the end: whatever fails, the next look finds the same
        _stored.Rest();
        await WeighAsync(now);
        Choice choice = await ChooseAsync(now);
        if (_stored.IsTired)
        {
            // It has not all that it asks for yet. Until then nobody is sent for blocks that others have taken from readers.
            if (Heads.Whole is { } was && !await IsWholeAsync(was)) Heads = Heads with { Whole = null, IsUnsure = true };
            return;
        }

        Record = Record with { Evidence = Record.Evidence.Settle(choice, Tree, now) };
        BlockId? final = _written.Evidence.Final?.Id;   // nobody hears of one that may be forgotten

        // A node that has just started names genesis until it knows more. The chain is not to be fetched from there.
        if (choice.Head is not { } head || head.Number <= chain.Genesis.Number)
        {
            (_isNew, _nextLook) = (false, now + CalmPause);
            return;
        }

        Record = Record.Reach(head, chain, following.Depth);
        HeadBranch branch = await _stored.WalkAsync(head, Record.From);
        _lackedAt = branch.IsHeadRead ? null : _lackedAt ?? now;
        (BlockId, CanonicalEntry)? obstacle = null;
        for (int round = 0; round < RoundsMax && branch is { Hidden.Count: > 0, IsDone: true } && obstacle is null
            && (branch.Missing is null || now - _lackedAt > FetchTime); round++)
        {
            obstacle = await _stored.ShowAsync(branch.Hidden, head);
            branch = await _stored.WalkAsync(head, Record.From);
        }

        if (await _stored.FindWrongAsync(choice, head, branch) is { } lowest)
        {
            await WriteAsync(now);   // the next process must know why they are hidden
            await _stored.HideAsync(lowest);
            branch = await _stored.WalkAsync(head, Record.From);
        }

        await _stored.RankAsync(choice.Safe, final, head);
        bool isMoved = await HasChangedAsync(now);   // by this very look, too

        ulong from = Record.From!.Value;
        IReadOnlyList<Island> runs = await store.ReadRunsAsync(from);
        Island? run = await FindRunAsync(runs);
        BlockId? whole = await FindWholeAsync(choice, run, now);
        if (whole is not null && (whole, run!.Value.Range.First) != (Record.Whole, Record.WholeFrom))
            Record = Record with { Whole = whole, WholeFrom = run.Value.Range.First };
        Heads = Heads with
        {
            Choice = choice,
            Unsafe = await DescribeAsync(head, Heads.Unsafe, now),
            Safe = await DescribeAsync(choice.Safe, Heads.Safe, now),
            Finalized = await DescribeAsync(final, Heads.Finalized, now),
            Whole = whole,
            Missing = CountMissing(head, whole, from, runs),
            Obstacle = obstacle,
            IsUnsure = whole is null && (run is not null || choice.IsCareful),
        };

        HeadRecord fetching = await _fetch.RunAsync(Record, Tree, choice, branch, whole, runs, chain.Genesis.Number + 1);
        if (!ReferenceEquals(fetching, Record) || choice.Final != final)
        {
            Record = fetching;
            await WriteAsync(now);
        }

        // What has been missing for a moment only is soon there.
        if (whole == head) _wholeAt = now;
        TimeSpan lacking = (now - _wholeAt) / 4;
        bool isCalm = whole == head && Record.Filling.IsEmpty && !choice.IsCareful
            && Record.Evidence.Clients.Values.All(static c => c.Invalid.IsEmpty);
        TimeSpan pause = isCalm ? CalmPause : whole != head && lacking < BusyPause ? lacking : BusyPause;
        (_isNew, _nextLook) = (!branch.IsDone || isMoved || choice.Final != final, now + pause);
    }

    /// <summary>Takes what the sources said since the last look.</summary>
    private async ValueTask WeighAsync(Instant now)
    {
        foreach (L2BlockRef block in Record.Evidence.Blocks) Tree.Learn(new KnownBlock(block));
        Record = Record with { Evidence = Record.Evidence.Forget(now) };
        if (_told is not { } word) return;
        foreach (L2BlockRef? block in (L2BlockRef?[])[word.Unsafe, word.Safe, word.Finalized, word.At])
        {
            if (block is { } told) Tree.Learn(new KnownBlock(told));
        }

        // Behind one address there may be several nodes, and two of them may have a part in one answer.
        bool counts = word is not { Safe: { } top, Finalized: { } final } || await _stored.AreKinAsync(top.Id, final.Id) != false;
        if (counts && word.Safe?.Id is { } safe && Record.Evidence.Lead is { } signed)
            counts = _swings.Take(safe, await _stored.AreKinAsync(signed, safe), now);

        if (counts) Record = Record with { Evidence = Record.Evidence.Tell(word) };
        _told = null;
    }

    /// <summary>Chooses. The store answers what the choice could not know, until there is nothing more to learn.</summary>
    private async ValueTask<Choice> ChooseAsync(Instant now)
    {
        IReadOnlyList<Island> runs = Record.From is { } from ? await store.ReadRunsAsync(from) : [];
        Island? run = await FindRunAsync(runs);
        if (run is { } lowest && runs[0] == lowest) Record = Record.Prune(lowest.Range.First);
        BlockId? stands = TopOf(run);
        HashSet<(BlockId, ulong)> asked = [];
        while (true)
        {
            Choice choice = Choice.Of(Record.Evidence, Tree, chain, following, now, stands, IsUnheard, Record.From ?? 0);
            if (!await _stored.LearnAsync(asked)) return choice;
        }
    }

    /// <summary>What readers have around the block up to which the chain was whole. A hole far below is fetched, and takes
    /// nothing from anybody.</summary>
    private async ValueTask<Island?> FindRunAsync(IReadOnlyList<Island> runs)
    {
        foreach (Island run in runs.Where(r => Record.Whole is { } w && r.Range.Contains(w.Number)))
        {
            if (TopOf(run) == Record.Whole || await _stored.IsReadAsync(Record.Whole!.Value)) return run;
        }

        return runs is [var lowest, ..] && lowest.Range.First == Record.From ? lowest : null;
    }

    /// <summary>True if readers still have a block, and all below it that they had at the last look.</summary>
    private async ValueTask<bool> IsWholeAsync(BlockId top)
    {
        ulong first = Math.Min(top.Number, Math.Max(Record.WholeFrom, Record.From ?? 0));
        return (await store.FindBelowAsync(top, first, TrustRank.Signed))?.Number < first;
    }

    /// <summary>Up to where the chain is whole and right. Where the top of what readers have is not of the safe chain, that is
    /// the highest block that the sources have named.</summary>
    private async ValueTask<BlockId?> FindWholeAsync(Choice choice, Island? run, Instant now)
    {
        if (TopOf(run) is not { } whole || choice.Safe is not { } safe) return TopOf(run);
        bool? isKin = await _stored.AreKinAsync(whole, safe);
        if (isKin ?? (!choice.IsCareful || !(now - _lackedAt > FetchTime))) return whole;
        foreach (BlockId named in Record.Evidence.Named.Select(static n => n.Id).Append(choice.Final ?? safe)
            .Where(n => run!.Value.Range.Contains(n.Number)).OrderByDescending(static n => n.Number))
        {
            bool isRight = isKin is null || named == choice.Final || Tree.Descends(safe, named);
            if (isRight && await _stored.IsReadAsync(named)) return named;
        }

        return null;
    }

    private async ValueTask<Head?> DescribeAsync(BlockId? block, Head? before, Instant now)
    {
        if (block is not { } id || id == before?.Id) return block is null ? null : before;
        L2BlockRef named = (Tree.Find(id) ?? await _stored.FindAsync(id))?.Block
            ?? new L2BlockRef(id, default, chain.TimestampOf(id.Number), null, 0);
        Evidence evidence = Record.Evidence;
        HeadSource by = id == evidence.Ordered?.Id ? HeadSource.Administrator
            : id == evidence.Unsafe?.Id || id.Number <= evidence.Safe?.Id.Number ? HeadSource.TrustedSource
            : HeadSource.Signature;
        return new Head(named, by, now.TimeOfDay(ClockSet));
    }

    private async ValueTask WriteAsync(Instant now)
    {
        HeadRecord writing = Record;
        await write(writing);
        (_written, _writtenAt) = (writing, now);
    }

    private static BlockId? TopOf(Island? run) => run is { } r ? new BlockId(r.Range.Last, r.LastHash) : null;

    private static ulong CountMissing(BlockId head, BlockId? whole, ulong from, IReadOnlyList<Island> runs)
    {
        ulong first = whole?.Number + 1 ?? from, missing = head.Number < first ? 0 : head.Number - first + 1;
        foreach (Island run in runs.Where(r => r.Range.First >= first && r.Range.First <= head.Number))
            missing -= Math.Min(run.Range.Last, head.Number) - run.Range.First + 1;
        return missing;
    }
}
