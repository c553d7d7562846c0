using System.Collections.Immutable;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Heads.ForkChoice;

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
public sealed class HeadReconciler(
    ChainSpec chain, FollowOptions following, IHeadStore store, IBackfillRanges ranges, Func<PersistedHeadState, ValueTask> write,
    PersistedHeadState record, Instant now)
{
    /// <summary>Pause between two looks if nothing new is heard: while something is missing or wrong, and while all is
    /// well.</summary>
    private static readonly TimeSpan BusyInterval = TimeSpan.FromSeconds(2), IdleInterval = TimeSpan.FromSeconds(10);

    /// <summary>Readers keep another branch for so long while the head's is fetched. If nobody has that, they get what is there
    /// of it.</summary>
    private static readonly TimeSpan BackfillGracePeriod = TimeSpan.FromSeconds(8);

    /// <summary>What is lost with a crash is soon heard again, so it is written this often at most.</summary>
    private static readonly TimeSpan WriteInterval = TimeSpan.FromSeconds(5);

    private const int RoundsMax = 16;

    // All of these may be lost at any moment.
    private readonly StoredBranches _stored = new(store, chain);
    private readonly SourceFlapDetector _flaps = new();
    private readonly HeadBackfill _fetch = new(ranges);
    private PersistedHeadState _written = record;
    private Instant _writtenAt = now, _nextReconcile = now;
    private Instant _contiguousAt = now;   // when readers had the head last, with all below it
    private Instant? _headMissingSince;       // since when they do not have the head itself
    private QuorumHeads? _pendingQuorum;
    private bool _isDirty = true;   // something was heard that no look has weighed yet

    private AncestryIndex Ancestors => _stored.Ancestors;

    /// <summary>What outlives the process.</summary>
    public PersistedHeadState Record { get; private set; } = record with { Inputs = record.Inputs.Restore(now) };

    /// <summary>What everybody is told.</summary>
    public ChainHeads Heads { get; private set; } = new();

    /// <summary>True while signed blocks are refused, or that is not known yet.</summary>
    public bool RequiresAncestryCheck => Heads.ForkChoice?.RequiresAncestryCheck
        ?? (Record.Inputs.Replaced.Count > 0 || Record.Inputs.Clients.Values.Any(static c => !c.Invalid.IsEmpty));

    /// <summary>True if nobody passes on what the sequencer signs.</summary>
    public bool IsGossipUnavailable { get; set; }

    /// <summary>How far the time of day was set since the clock began that all times here are of. Blocks bear the time of
    /// day.</summary>
    public TimeSpan ClockAdjustment
    {
        get => Record.Inputs.ClockAdjustment;
        set =>
            Record = value == ClockAdjustment ? Record : Record with { Inputs = Record.Inputs with { ClockAdjustment = value } };
    }

    /// <summary>The block of a height that the sequencer signed, or built on; null if that is not known.</summary>
    public Hash32? SignedAt(ulong height)
    {
        if (Record.Inputs.HighestSigned is not { } signed || signed.Number < height) return null;
        bool isReplaced = Heads.ForkChoice?.Replaced.Any(r => r.Number <= height && Ancestors.Descends(signed, r)) == true;
        BlockId at = Ancestors.AncestorAt(signed, height);
        return at.Number == height && !isReplaced ? at.Hash : null;
    }

    /// <summary>The sequencer signed a block. Nearly always it is the next one and readers have it: then it is the head, and
    /// nothing else is to be done.</summary>
    public async ValueTask OnSignedBlockAsync(L2BlockRef block, Instant now)
    {
        // A signer whose key was stolen counts for a while after its successor. A block that nobody reaches would stay the head.
        ulong highest = chain.ExpectedNumberAt(block.Timestamp) ?? chain.Genesis.Number;
        bool isPossible = block.Id.Number <= highest;
        Heads = Heads with { Impossible = isPossible ? null : (block.Id.Number, highest) };
        if (!isPossible) return;

        Ancestors.Add(new KnownBlock(block));

        // The chain is kept from the first block on that was ever heard. An old one does not count where a source knows better.
        bool isFirst = Record.Inputs.IsNew(block, now) || (_pendingQuorum is null && Record.Inputs.Unsafe is null);
        if (Record.From is null && isFirst) Record = Record.WithStart(block.Id, chain, following.Depth);
        ImmutableList<SignedBranch> known = Record.Inputs.Signed;
        Record = Record with { Inputs = Record.Inputs.WithSignedBlock(block, now) };
        if (Record.Inputs.Signed == known) return;   // another silo has told of it
        bool wasDirty = _isDirty;
        _isDirty = true;
        BlockId parent = new KnownBlock(block).Parent;
        if (Heads.Unsafe?.Id != parent || !await _stored.IsCanonicalAsync(block.Id)) return;
        Heads = Heads with
        {
            Unsafe = new Head(block, HeadSource.Signature, now.TimeOfDay(ClockAdjustment)),
            ContiguousHead = Heads.ContiguousHead == parent ? block.Id : Heads.ContiguousHead,
        };
        (_headMissingSince, _isDirty) = (null, wasDirty);
    }

    /// <summary>The trusted sources said something. The next look weighs it.</summary>
    public void OnQuorum(in QuorumHeads update) => (_pendingQuorum, _isDirty) = (update, true);

    /// <summary>An execution client says where it stands.</summary>
    public void OnClientStatus(ClientHeadStatus update, Instant now)
    {
        ClientObservation? before = Record.Inputs.Clients.GetValueOrDefault(update.Node);
        Record = Record with { Inputs = Record.Inputs.WithClientStatus(update, now) };
        _isDirty |= before?.Invalid.Count != Record.Inputs.Clients.GetValueOrDefault(update.Node)?.Invalid.Count;
    }

    /// <summary>There is no trusted source any more.</summary>
    public void ClearSources()
    {
        ForkChoiceStore left = Record.Inputs.ClearSources();
        if (left == Record.Inputs) return;
        (Record, _pendingQuorum, _isDirty) = (Record with { Inputs = left }, null, true);
    }

    /// <summary>A range that an administrator ordered is complete up to a block.</summary>
    public void OnAdminTarget(L2BlockRef block)
    {
        Record = Record with { Inputs = Record.Inputs with { AdminTarget = block } };
        _isDirty = true;
    }

    /// <summary>A range has ended, or there is another reason to look at once.</summary>
    public void Wake() => _isDirty = true;

    /// <summary>Looks if there is a reason to. Otherwise it only asks whether others have changed blocks.</summary>
    public async ValueTask TickAsync(Instant now)
    {
        _isDirty |= await HasChangedAsync(now, byOthers: true);

        // Another process may follow the chain by now. Then this write fails, and what that one did is not undone.
        if (Record.ChangesSeen != _written.ChangesSeen) await WriteAsync(now);
        if (following.IsOn && (_isDirty || now >= _nextReconcile)) await ReconcileAsync(now);
        if (!ReferenceEquals(Record, _written) && now - _writtenAt >= WriteInterval) await WriteAsync(now);
    }

    /// <summary>Somebody who counts more than a signature has replaced the newest block. That holds until the sequencer signs a
    /// higher one. Where nobody vouches for a chain, it is all that is known.</summary>
    private async ValueTask YieldAsync(StoredReorg reorg)
    {
        BlockId newest = Heads.Unsafe?.Id ?? Record.ContiguousHead ?? reorg.OldHead;
        if (reorg.OldHead != newest || reorg.NewHead.Number < reorg.First
            || await store.FindBelowAsync(reorg.NewHead, reorg.NewHead.Number, TrustRank.Configured) is null
            || await _stored.FindAsync(reorg.NewHead) is not { } taken) return;
        ForkChoiceStore left = Record.Inputs;
        left = left with { AdminTarget = taken.Block, Signed = left.Signed.RemoveAll(s => s.Tip.Id == reorg.OldHead) };
        Record = Record with { Inputs = left };
    }

    /// <summary>Takes note of what readers lost, whoever took it from them.</summary>
    private async ValueTask<bool> HasChangedAsync(Instant now, bool byOthers = false)
    {
        if (StoredReorg.Merge(await store.ReadChangesAsync(Record.ChangesSeen)) is not { } change) return false;
        if (byOthers) await YieldAsync(change);
        Record = Record.WithReorg(change, now.TimeOfDay(ClockAdjustment));
        _stored.InvalidateRanks();
        return true;
    }

    private async ValueTask ReconcileAsync(Instant now)
    {
        _isDirty = true;   // until the end: whatever fails, the next look finds the same
        _stored.ResetBudget();
        await ApplyQuorumAsync(now);
        ForkChoiceResult choice = await ChooseAsync(now);
        if (_stored.IsBudgetExhausted)
        {
            // It has not all that it asks for yet. Until then nobody is sent for blocks that others have taken from readers.
            if (Heads.ContiguousHead is { } was && !await IsContiguousAsync(was))
                Heads = Heads with { ContiguousHead = null, IsUnconfirmed = true };
            return;
        }

        Record = Record with { Inputs = Record.Inputs.Apply(choice, Ancestors, now) };
        BlockId? final = _written.Inputs.Finalized?.Id;   // nobody hears of one that may be forgotten

        // A node that has just started names genesis until it knows more. The chain is not to be fetched from there.
        if (choice.Head is not { } head || head.Number <= chain.Genesis.Number)
        {
            (_isDirty, _nextReconcile) = (false, now + IdleInterval);
            return;
        }

        Record = Record.WithStart(head, chain, following.Depth);
        HeadBranchStatus branch = await _stored.WalkAsync(head, Record.From);
        _headMissingSince = branch.IsHeadCanonical ? null : _headMissingSince ?? now;
        (BlockId, CanonicalEntry)? obstacle = null;
        for (int round = 0; round < RoundsMax && branch is { NonCanonical.Count: > 0, IsDone: true } && obstacle is null
            && (branch.Missing is null || now - _headMissingSince > BackfillGracePeriod); round++)
        {
            obstacle = await _stored.MakeCanonicalAsync(branch.NonCanonical, head);
            branch = await _stored.WalkAsync(head, Record.From);
        }

        if (await _stored.FindRejectedAsync(choice, head, branch) is { } lowest)
        {
            await WriteAsync(now);   // the next process must know why they are hidden
            await _stored.RemoveCanonicalAsync(lowest);
            branch = await _stored.WalkAsync(head, Record.From);
        }

        await _stored.RankAsync(choice.Safe, final, head);
        bool isMoved = await HasChangedAsync(now);   // by this very look, too

        ulong from = Record.From!.Value;
        IReadOnlyList<BlockRun> runs = await store.ReadRunsAsync(from);
        BlockRun? run = await FindRunAsync(runs);
        BlockId? contiguous = await FindContiguousHeadAsync(choice, run, now);
        if (contiguous is not null && (contiguous, run!.Value.Range.First) != (Record.ContiguousHead, Record.ContiguousFrom))
            Record = Record with { ContiguousHead = contiguous, ContiguousFrom = run.Value.Range.First };
        Heads = Heads with
        {
            ForkChoice = choice,
            Unsafe = await DescribeAsync(head, Heads.Unsafe, now),
            Safe = await DescribeAsync(choice.Safe, Heads.Safe, now),
            Finalized = await DescribeAsync(final, Heads.Finalized, now),
            ContiguousHead = contiguous,
            Missing = CountMissing(head, contiguous, from, runs),
            Obstacle = obstacle,
            IsUnconfirmed = contiguous is null && (run is not null || choice.RequiresAncestryCheck),
        };

        PersistedHeadState fetching = await _fetch.RunAsync(
            Record, Ancestors, choice, branch, contiguous, runs, chain.Genesis.Number + 1);
        if (!ReferenceEquals(fetching, Record) || choice.Finalized != final)
        {
            Record = fetching;
            await WriteAsync(now);
        }

        // What has been missing for a moment only is soon there.
        if (contiguous == head) _contiguousAt = now;
        TimeSpan lacking = (now - _contiguousAt) / 4;
        bool isIdle = contiguous == head && Record.Backfills.IsEmpty && !choice.RequiresAncestryCheck
            && Record.Inputs.Clients.Values.All(static c => c.Invalid.IsEmpty);
        TimeSpan delay = isIdle ? IdleInterval : contiguous != head && lacking < BusyInterval ? lacking : BusyInterval;
        (_isDirty, _nextReconcile) = (!branch.IsDone || isMoved || choice.Finalized != final, now + delay);
    }

    /// <summary>Takes what the sources said since the last look.</summary>
    private async ValueTask ApplyQuorumAsync(Instant now)
    {
        foreach (L2BlockRef block in Record.Inputs.Blocks) Ancestors.Add(new KnownBlock(block));
        Record = Record with { Inputs = Record.Inputs.ExpireClients(now) };
        if (_pendingQuorum is not { } update) return;
        foreach (L2BlockRef? block in (L2BlockRef?[])[update.Unsafe, update.Safe, update.Finalized, update.At])
        {
            if (block is { } reported) Ancestors.Add(new KnownBlock(reported));
        }

        // Behind one address there may be several nodes, and two of them may have a part in one answer.
        bool counts = update is not { Safe: { } top, Finalized: { } final }
            || await _stored.AreOnSameBranchAsync(top.Id, final.Id) != false;
        if (counts && update.Safe?.Id is { } safe && Record.Inputs.HighestSigned is { } signed)
            counts = _flaps.Accept(safe, await _stored.AreOnSameBranchAsync(signed, safe), now);

        if (counts) Record = Record with { Inputs = Record.Inputs.WithQuorum(update) };
        _pendingQuorum = null;
    }

    /// <summary>Chooses. The store answers what the choice could not know, until there is nothing more to learn.</summary>
    private async ValueTask<ForkChoiceResult> ChooseAsync(Instant now)
    {
        IReadOnlyList<BlockRun> runs = Record.From is { } from ? await store.ReadRunsAsync(from) : [];
        BlockRun? run = await FindRunAsync(runs);
        if (run is { } lowest && runs[0] == lowest) Record = Record.Prune(lowest.Range.First);
        BlockId? canonicalHead = TopOf(run);
        HashSet<(BlockId, ulong)> queried = [];
        while (true)
        {
            ForkChoiceResult choice = ForkChoiceResult.Compute(
                Record.Inputs, Ancestors, chain, following, now, canonicalHead, IsGossipUnavailable, Record.From ?? 0);
            if (!await _stored.ResolveAncestryAsync(queried)) return choice;
        }
    }

    /// <summary>What readers have around the block up to which the chain was whole. A hole far below is fetched, and takes
    /// nothing from anybody.</summary>
    private async ValueTask<BlockRun?> FindRunAsync(IReadOnlyList<BlockRun> runs)
    {
        foreach (BlockRun run in runs.Where(r => Record.ContiguousHead is { } w && r.Range.Contains(w.Number)))
        {
            if (TopOf(run) == Record.ContiguousHead || await _stored.IsCanonicalAsync(Record.ContiguousHead!.Value)) return run;
        }

        return runs is [var lowest, ..] && lowest.Range.First == Record.From ? lowest : null;
    }

    /// <summary>True if readers still have a block, and all below it that they had at the last look.</summary>
    private async ValueTask<bool> IsContiguousAsync(BlockId top)
    {
        ulong first = Math.Min(top.Number, Math.Max(Record.ContiguousFrom, Record.From ?? 0));
        return (await store.FindBelowAsync(top, first, TrustRank.Signed))?.Number < first;
    }

    /// <summary>Up to where the chain is whole and right. Where the top of what readers have is not of the safe chain, that is
    /// the highest block that the sources have named.</summary>
    private async ValueTask<BlockId?> FindContiguousHeadAsync(ForkChoiceResult choice, BlockRun? run, Instant now)
    {
        if (TopOf(run) is not { } contiguous || choice.Safe is not { } safe) return TopOf(run);
        bool? isSameBranch = await _stored.AreOnSameBranchAsync(contiguous, safe);
        if (isSameBranch ?? (!choice.RequiresAncestryCheck || !(now - _headMissingSince > BackfillGracePeriod)))
            return contiguous;
        foreach (BlockId named in Record.Inputs.SourceBlocks.Select(static n => n.Id).Append(choice.Finalized ?? safe)
            .Where(n => run!.Value.Range.Contains(n.Number)).OrderByDescending(static n => n.Number))
        {
            bool isRight = isSameBranch is null || named == choice.Finalized || Ancestors.Descends(safe, named);
            if (isRight && await _stored.IsCanonicalAsync(named)) return named;
        }

        return null;
    }

    private async ValueTask<Head?> DescribeAsync(BlockId? block, Head? before, Instant now)
    {
        if (block is not { } id || id == before?.Id) return block is null ? null : before;
        L2BlockRef named = (Ancestors.Find(id) ?? await _stored.FindAsync(id))?.Block
            ?? new L2BlockRef(id, default, chain.TimestampOf(id.Number), null, 0);
        ForkChoiceStore inputs = Record.Inputs;
        HeadSource by = id == inputs.AdminTarget?.Id ? HeadSource.Administrator
            : id == inputs.Unsafe?.Id || id.Number <= inputs.Safe?.Id.Number ? HeadSource.TrustedSource
            : HeadSource.Signature;
        return new Head(named, by, now.TimeOfDay(ClockAdjustment));
    }

    private async ValueTask WriteAsync(Instant now)
    {
        PersistedHeadState writing = Record;
        await write(writing);
        (_written, _writtenAt) = (writing, now);
    }

    private static BlockId? TopOf(BlockRun? run) => run is { } r ? new BlockId(r.Range.Last, r.LastHash) : null;

    private static ulong CountMissing(BlockId head, BlockId? contiguous, ulong from, IReadOnlyList<BlockRun> runs)
    {
        ulong first = contiguous?.Number + 1 ?? from, missing = head.Number < first ? 0 : head.Number - first + 1;
        foreach (BlockRun run in runs.Where(r => r.Range.First >= first && r.Range.First <= head.Number))
            missing -= Math.Min(run.Range.Last, head.Number) - run.Range.First + 1;
        return missing;
    }
}
