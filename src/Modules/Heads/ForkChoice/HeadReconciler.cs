using System.Collections.Immutable;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Follows the tip of one chain. Each reconcile pass runs fork choice and updates the block store to match.</summary>
/// <remarks>
/// <code>
/// inputs ──► store ──► fork choice ──► reconcile:   1  make the stored part of the head's chain canonical
///              ▲            │                       2  remove rejected blocks from the canonical chain
///              └─ decisions ┘                       3  set ranks, and backfill the rest
/// </code>
/// No progress is tracked: after a failure or a crash, the next pass finds the same difference. Decisions are persisted before
/// they take effect. Ranks in the store are output; only the finalized rank is binding.
/// </remarks>
/// <param name="write">Persists the state.</param>
internal sealed class HeadReconciler(
    ChainSpec chain, FollowOptions following, IHeadStore store, IBackfillRanges ranges, Func<PersistedHeadState, ValueTask> write,
    PersistedHeadState record, Instant now)
{
    /// <summary>Interval between reconcile passes without new input, while blocks are missing or rejected.</summary>
    private static readonly TimeSpan BusyInterval = TimeSpan.FromSeconds(2);

    /// <summary>The same interval at all other times.</summary>
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(10);

    /// <summary>Minimum interval for persisting inputs, which are soon received again after a crash.</summary>
    private static readonly TimeSpan WriteInterval = TimeSpan.FromSeconds(5);

    private const int RoundsMax = 16;

    // None of this needs to survive a restart.
    private readonly StoredBranches _stored = new(store, chain);
    private readonly HeadBackfill _fetch = new(ranges);
    private readonly LinkDemand _demand = new();
    private readonly Instant _startedAt = now;
    private readonly bool _isRestarted = record.From is not null;
    private ForkChoiceResult _previous = new();
    private PersistedHeadState _written = record;
    private Instant _writtenAt = now;
    private Instant _nextReconcile = now;
    private Instant _contiguousAt = now;   // when the chain was last contiguous up to the head
    private Instant? _headMissingSince;    // since when the sync target is not canonical
    private Instant? _walkedAt;            // when a walk found the head's whole chain canonical; null after a reorg
    private BlockId? _storedHead;
    private long _sourcesSeen;
    private bool _isDirty = true;   // there is input that no reconcile pass has seen
    private bool _isQuiet;          // the last pass found nothing missing, rejected or disputed

    private AncestryIndex Ancestors => _stored.Ancestors;

    /// <summary>The state that survives a restart.</summary>
    public PersistedHeadState Record { get; private set; } = record with { Inputs = record.Inputs.Restore(now) };

    /// <summary>The published heads.</summary>
    public ChainHeads Heads { get; private set; } = new() { IsUnconfirmed = following.IsOn && record.ContiguousHead is not null };

    /// <summary>The reports of the trusted sources. They may arrive during a reconcile pass.</summary>
    public SourceQuorum Sources { get; } = new(chain, now, following.Finality);

    /// <summary>True while signed blocks are rejected, or may be.</summary>
    public bool RequiresAncestryCheck => Heads.ForkChoice?.RequiresAncestryCheck
        ?? (Record.Inputs.Replaced.Count > 0 || Record.Inputs.Clients.Values.Any(static c => !c.Invalid.IsEmpty));

    /// <summary>True if the next tick is not urgent: there is no new input, and nothing is missing or disputed.</summary>
    public bool IsIdle => !following.IsOn || (_isQuiet && !_isDirty && Sources.Version == _sourcesSeen);

    /// <summary>True if there are no gossip peers.</summary>
    public bool IsGossipUnavailable { get; set; }

    /// <summary>Total adjustment of the wall clock since the monotonic clock started.</summary>
    public TimeSpan ClockAdjustment
    {
        get => Record.Inputs.ClockAdjustment;
        set =>
            Record = value == ClockAdjustment ? Record : Record with { Inputs = Record.Inputs with { ClockAdjustment = value } };
    }

    /// <summary>
    /// Adds a signed block. If it is stored and extends the head, it becomes the head without a reconcile pass.
    /// </summary>
    public async ValueTask OnSignedBlockAsync(L2BlockRef block, Instant now)
    {
        // A stolen key is accepted for a while after its rotation. A block at an unreachable height would stay the head.
        ulong highest = chain.ExpectedNumberAt(block.Timestamp) ?? chain.Genesis.Number;
        bool isPossible = block.Id.Number <= highest;
        Heads = Heads with { Impossible = isPossible ? null : (block.Id.Number, highest) };
        if (!isPossible) return;

        Ancestors.Add(new KnownBlock(block));

        // The first block sets the start of the followed chain, unless it is old and a source can report a newer one.
        bool isRecent = Record.Inputs.IsRecent(chain.TimeOf(block.Id.Number), now);
        bool isFirst = isRecent || (Sources.Version == _sourcesSeen && Record.Inputs.Unsafe is null);
        if (Record.From is null && isFirst) Record = Record.WithStart(block.Id, chain, following.Depth);
        ImmutableList<SignedBranch> known = Record.Inputs.Signed;
        Record = Record with { Inputs = Record.Inputs.WithSignedBlock(block, now) };
        if (Record.Inputs.Signed == known) return;   // already reported by another silo
        bool wasDirty = _isDirty;
        _isDirty = true;
        BlockId parent = new KnownBlock(block).Parent;
        if (Heads.Unsafe?.Id != parent || !await _stored.IsCanonicalAsync(block.Id)) return;
        Heads = Heads with
        {
            Unsafe = new Head(block, HeadSource.Signature, now.TimeOfDay(ClockAdjustment)),
            ContiguousHead = Heads.ContiguousHead == parent ? block.Id : Heads.ContiguousHead,
        };
        _headMissingSince = null;
        _isDirty = wasDirty || _previous.FinalityWait == FinalityWait.Growth;
    }

    /// <summary>Applies an execution client's status.</summary>
    public void OnClientStatus(ClientHeadStatus update, Instant now)
    {
        ClientObservation? before = Record.Inputs.Clients.GetValueOrDefault(update.Node);
        Record = Record with { Inputs = Record.Inputs.WithClientStatus(update, now) };
        int votes = Record.Inputs.Clients.GetValueOrDefault(update.Node)?.Invalid.Count ?? 0;
        _isDirty |= before?.Invalid.Count != votes;

        // Persist a vote immediately: it holds finality, and the client may be down after a crash.
        if (votes > (before?.Invalid.Count ?? 0)) _writtenAt = now - WriteInterval;
    }

    /// <summary>Discards the reports of the trusted sources, after the last one was removed.</summary>
    public void ClearSources()
    {
        Sources.SetSources([]);
        ForkChoiceStore left = Record.Inputs.ClearSources();
        if (left == Record.Inputs) return;
        Record = Record with { Inputs = left };
        _isDirty = true;
    }

    /// <summary>Discards the signed branches, after their signer has lost its trust.</summary>
    public void ClearSigned()
    {
        if (Record.Inputs.Signed.IsEmpty) return;
        Record = Record with { Inputs = Record.Inputs with { Signed = [] } };
        _isDirty = true;
    }

    /// <summary>Records that a range requested by an administrator is complete up to a block.</summary>
    public void OnAdminTarget(L2BlockRef block)
    {
        Record = Record with { Inputs = Record.Inputs with { AdminTarget = block } };
        _isDirty = true;
    }

    /// <summary>Requests the blocks that link a height to the head, because a caller's anchor depends on them.</summary>
    public void DemandLinks(ulong height, Instant now)
    {
        if (Heads.Unsafe is not { } head || height >= Record.From) return;
        _demand.Add(height, head.Id, Heads.Finalized?.Id, now);
        _isDirty |= _demand.Find(now) != Heads.DemandedHeight;
    }

    /// <summary>Requests a reconcile pass on the next tick.</summary>
    public void Wake() => _isDirty = true;

    /// <summary>Runs a reconcile pass if one is due. Otherwise only checks for reorgs made by other components.</summary>
    public async ValueTask TickAsync(Instant now)
    {
        _isDirty |= await HasChangedAsync(now, byOthers: true) || Sources.Version != _sourcesSeen;

        // If another activation has taken over, this write fails before its reorg can be undone.
        if (Record.ChangesSeen != _written.ChangesSeen) await WriteAsync(now);
        if (following.IsOn && (_isDirty || now >= _nextReconcile)) await ReconcileAsync(now);
        if (!ReferenceEquals(Record, _written) && now - _writtenAt >= WriteInterval) await WriteAsync(now);
    }

    /// <summary>Accepts a reorg of the head by a rank above a signature, until the sequencer signs a higher block.</summary>
    private async ValueTask YieldAsync(StoredReorg reorg)
    {
        BlockId newest = Heads.Unsafe?.Id ?? Record.ContiguousHead ?? reorg.OldHead;
        if (reorg.OldHead != newest || reorg.NewHead.Number < reorg.First
            || await store.FindBelowAsync(reorg.NewHead, reorg.NewHead.Number, TrustRank.Configured) is null
            || await _stored.FindAsync(reorg.NewHead) is not { } taken)
        {
            return;
        }

        ForkChoiceStore left = Record.Inputs;
        left = left with { AdminTarget = taken.Block, Signed = left.Signed.RemoveAll(s => s.Tip.Id == reorg.OldHead) };
        Record = Record with { Inputs = left };
    }

    /// <summary>Records the reorgs in the store, whichever component made them.</summary>
    private async ValueTask<bool> HasChangedAsync(Instant now, bool byOthers = false)
    {
        if (StoredReorg.Merge(await store.ReadChangesAsync(Record.ChangesSeen)) is not { } change) return false;
        if (byOthers) await YieldAsync(change);
        Record = Record.WithReorg(change, now.TimeOfDay(ClockAdjustment));
        _stored.InvalidateRanks();
        _walkedAt = null;
        return true;
    }

    private async ValueTask ReconcileAsync(Instant now)
    {
        _isDirty = true;   // until the end, so that a failed pass is repeated
        _stored.ResetBudget();
        IReadOnlyList<BlockRun> runs = Record.From is { } from ? await store.ReadRunsAsync(from) : [];
        if (await ChooseAsync(runs, now) is not { } choice)
        {
            // The ancestry is still incomplete. Meanwhile, do not publish a head that is no longer canonical.
            if (Heads.ContiguousHead is { } was && !await IsContiguousAsync(was))
                Heads = Heads with { ContiguousHead = null, IsUnconfirmed = true };
            return;
        }

        if (Record.Inputs.Decisions != _written.Inputs.Decisions) await WriteAsync(now);

        // A node that has just started reports genesis. The chain must not be backfilled from there.
        // If the first block is rejected, genesis is the head until the ancestry of another branch is fetched.
        bool mayBeGenesis = Record.From is not null && choice.RequiresAncestryCheck;
        if (choice.Head is not { } head || (head.Number <= chain.Genesis.Number && !mayBeGenesis))
        {
            Heads = Heads with { IsUnconfirmed = false };
            _isDirty = false;
            _isQuiet = true;
            _nextReconcile = now + IdleInterval;
            return;
        }

        bool isFirstHead = Record.From is null;
        Record = Record.WithStart(head, chain, following.Depth);
        bool isCanonical = IsStillCanonical(choice, head, runs, now);
        CanonicalUpdate update = await UpdateCanonicalAsync(choice, head, isCanonical, now);
        await UpdateRanksAsync(choice, head, update.Branch);
        bool isMoved = false;
        if (!isCanonical)
        {
            _walkedAt = update.Branch.IsCanonical ? now : null;
            isMoved = await HasChangedAsync(now);   // includes this pass's own reorgs
            runs = await store.ReadRunsAsync(Record.From!.Value);
        }

        await PublishAsync(choice, head, runs, update, now);

        ulong? demanded = _demand.Find(now);
        Gap? proof = await FindProofGapAsync(choice, update.Branch, new[] { choice.ProofHeight, demanded }.Min());
        Heads = Heads with { ProofMissing = CountFrom(choice.ProofHeight, proof), DemandedHeight = demanded };
        PersistedHeadState fetching = await _fetch.RunAsync(
            Record, Ancestors, choice, update.Branch, Heads.ContiguousHead, runs, chain.Genesis.Number + 1, proof);
        if (!ReferenceEquals(fetching, Record))
        {
            Record = fetching;
            await WriteAsync(now);
        }

        _isDirty = !update.Branch.IsDone || update.NeedsNextTarget || isMoved || isFirstHead;
        EndPass(choice, head, now);
    }

    private async ValueTask UpdateRanksAsync(ForkChoiceResult choice, BlockId head, HeadBranchStatus branch)
    {
        if (branch.Missing is { } missing && missing.Number <= Record.ContiguousHead?.Number)
            await _stored.RevokeSafeRankAsync(missing);

        // A block of the safe rank is an anchor, which would stop the backfill of the branch that may replace it.
        BlockId? safe = choice.IsSafeProvisional ? choice.Finalized ?? chain.Genesis : choice.Safe;
        await _stored.RankAsync(safe, choice.Finalized, head);
    }

    private void EndPass(ForkChoiceResult choice, BlockId head, Instant now)
    {
        if (Heads.ContiguousHead == head) _contiguousAt = now;
        TimeSpan interval = GetInterval(choice, now);
        _nextReconcile = now + interval;
        _isQuiet = interval == IdleInterval;
        if (_isQuiet) Ancestors.Trim(head);
    }

    /// <summary>
    /// True if the runs prove that the canonical chain needs no change: the followed blocks link to the head, none is rejected,
    /// and those below them were walked recently, with no reorg since.
    /// </summary>
    private bool IsStillCanonical(ForkChoiceResult choice, BlockId head, IReadOnlyList<BlockRun> runs, Instant now) =>
        now - _walkedAt < IdleInterval && choice.Rejected.Count == 0
        && runs is [var run] && run.Range.First == Record.From && TopOf(run) == head;

    /// <summary>Makes the stored part of the head's chain canonical, and removes rejected blocks.</summary>
    /// <param name="isCanonical">True if the head's whole chain is known to be canonical.</param>
    private async ValueTask<CanonicalUpdate> UpdateCanonicalAsync(
        ForkChoiceResult choice, BlockId head, bool isCanonical, Instant now)
    {
        HeadBranchStatus branch = isCanonical ? HeadBranchStatus.Canonical : await _stored.WalkAsync(head, Record.From);
        BlockId target = branch.Missing == head ? _fetch.SelectTarget(choice, Ancestors, now) : head;
        if (target != head) branch = await _stored.WalkAsync(target, Record.From);
        _fetch.SetPending(branch.Missing == target ? target : null, now);
        if (branch.Missing != target) _storedHead = target;
        _headMissingSince = branch.IsHeadCanonical ? null : _headMissingSince ?? now;
        (BlockId, CanonicalEntry)? obstacle = null;
        for (int round = 0; round < RoundsMax && branch is { NonCanonical.Count: > 0, IsDone: true } && obstacle is null
            && (branch.Missing is null || now - _headMissingSince > ForkChoiceTimeouts.Default.BackfillGrace); round++)
        {
            obstacle = await _stored.MakeCanonicalAsync(branch.NonCanonical, target);
            branch = await _stored.WalkAsync(target, Record.From);
        }

        if (await _stored.FindRejectedAsync(choice, head, branch) is { } lowest)
        {
            await WriteAsync(now);   // persist the reason first
            await _stored.RemoveCanonicalAsync(lowest);
            branch = await _stored.WalkAsync(target, Record.From);
        }

        return new CanonicalUpdate(branch, obstacle, NeedsNextTarget: target != head && branch.Missing != target);
    }

    private async ValueTask PublishAsync(
        ForkChoiceResult choice, BlockId head, IReadOnlyList<BlockRun> runs, CanonicalUpdate update, Instant now)
    {
        BlockRun? run = await FindRunAsync(runs);
        BlockId? contiguous = await FindContiguousHeadAsync(choice, run, now);
        if (contiguous is not null && (contiguous, run!.Value.Range.First) != (Record.ContiguousHead, Record.ContiguousFrom))
            Record = Record with { ContiguousHead = contiguous, ContiguousFrom = run.Value.Range.First };
        Heads = Heads with
        {
            ForkChoice = choice,
            Unsafe = head == Heads.Unsafe?.Id
                ? Heads.Unsafe : Describe(await ResolveAsync(head, Record.Inputs.Blocks), null, now),
            Safe = Describe(Record.Inputs.Safe, Heads.Safe, now),
            Finalized = Describe(Record.Inputs.Finalized, Heads.Finalized, now),
            ContiguousHead = contiguous,
            Missing = CountMissing(head, contiguous, Record.From!.Value, runs),
            Obstacle = update.Obstacle,
            IsUnconfirmed = contiguous is null && (run is not null || choice.RequiresAncestryCheck),
        };
    }

    /// <summary>Finds the blocks that link the followed chain to the sources' heads below it. No client waits for them.</summary>
    private async ValueTask<Gap?> FindProofGapAsync(ForkChoiceResult choice, HeadBranchStatus branch, ulong? lowest)
    {
        if (lowest is not { } height || height >= Record.From || Heads.ContiguousHead is not { } top) return null;
        if (branch.Missing?.Number < Record.From) return null;   // a reorg reaches below the followed blocks
        if (await store.FindBelowAsync(top, height, TrustRank.Signed) is not { } missing) return null;
        if (missing.Number < height || missing.Number >= Record.From || Ancestors.Diverge(choice.Head, missing)) return null;
        return new Gap(new BlockRange(height, missing.Number), missing.Hash, Purpose: GapPurpose.Below);
    }

    private TimeSpan GetInterval(ForkChoiceResult choice, Instant now)
    {
        // A new gap is usually filled quickly, so the interval starts short.
        TimeSpan backoff = (now - _contiguousAt) / 4;
        if (Heads.ContiguousHead != choice.Head) return backoff < BusyInterval ? backoff : BusyInterval;
        bool isIdle = Record.Backfills.IsEmpty && !choice.RequiresAncestryCheck && choice.Divergence.Since is null
            && Record.Inputs.Clients.Values.All(static c => c.Invalid.IsEmpty);
        return isIdle ? IdleInterval : BusyInterval;
    }

    /// <summary>Runs fork choice and records its decisions.</summary>
    /// <returns>Null if the ancestry could not be read within this pass.</returns>
    private async ValueTask<ForkChoiceResult?> ChooseAsync(IReadOnlyList<BlockRun> runs, Instant now)
    {
        BlockRun? run = await FindRunAsync(runs);
        if (run is { } lowest && runs[0] == lowest) Record = Record.Prune(lowest.Range.First);
        if (_fetch.Pending is { } pending && await _stored.FindAsync(pending) is not null) _storedHead = pending;
        _sourcesSeen = Sources.Version;
        SourceBallots ballots = Sources.GetBallots(now);
        Record = Record with { Inputs = Record.Inputs.ExpireClients(now) };
        L2BlockRef?[] known = [.. Record.Inputs.Blocks, .. ballots.Reports.SelectMany(static r => r.Blocks)];
        Ancestors.Add(known);
        ForkChoiceContext context = new(Record.Inputs, ballots, Ancestors, chain, following, now)
        {
            Previous = _previous,
            CanonicalHead = TopOf(run),
            StoredHead = _storedHead,
            From = Record.From ?? 0,
            Uptime = now - _startedAt,
            IsRestarted = _isRestarted,
            IsGossipUnavailable = IsGossipUnavailable,
        };
        ForkChoiceResult choice = await _stored.ComputeAsync(() => ForkChoiceResult.Compute(context));
        if (_stored.IsBudgetExhausted) return null;

        L2BlockRef? safe = await ResolveAsync(choice.Safe, known);
        L2BlockRef? finalized = await ResolveAsync(choice.Finalized, known);
        Record = Record with { Inputs = Record.Inputs.Apply(choice, safe, finalized, context) };
        Sources.Apply(choice, now);
        _previous = choice;
        return choice;
    }

    /// <summary>Finds the canonical run that contains the contiguous head. A gap far below it holds up no client.</summary>
    private async ValueTask<BlockRun?> FindRunAsync(IReadOnlyList<BlockRun> runs)
    {
        foreach (BlockRun run in runs.Where(r => Record.ContiguousHead is { } w && r.Range.Contains(w.Number)))
        {
            // The links of gossiped blocks are cached, which spares a read for each of them.
            BlockId top = new(run.Range.Last, run.LastHash);
            BlockId previous = Record.ContiguousHead!.Value;
            bool isLinked = top == previous || (Ancestors.Find(top) is not null && Ancestors.Descends(top, previous));
            if (isLinked || await _stored.IsCanonicalAsync(previous)) return run;
        }

        return runs is [var lowest, ..] && lowest.Range.First == Record.From ? lowest : null;
    }

    /// <summary>True if a block and the run below it are still canonical.</summary>
    private async ValueTask<bool> IsContiguousAsync(BlockId top)
    {
        ulong first = Math.Min(top.Number, Math.Max(Record.ContiguousFrom, Record.From ?? 0));
        return (await store.FindBelowAsync(top, first, TrustRank.Signed))?.Number < first;
    }

    /// <summary>Returns the top of the contiguous chain; null while it is not on the safe head's branch.</summary>
    private async ValueTask<BlockId?> FindContiguousHeadAsync(ForkChoiceResult choice, BlockRun? run, Instant now)
    {
        if (TopOf(run) is not { } contiguous || choice.Safe is not { } safe) return TopOf(run);
        Ancestry relation = await _stored.RelateAsync(contiguous, safe);
        bool isOverdue = choice.RequiresAncestryCheck && now - _headMissingSince > ForkChoiceTimeouts.Default.BackfillGrace;
        return relation == Ancestry.SameBranch || (relation == Ancestry.Unknown && !isOverdue) ? contiguous : null;
    }

    /// <summary>Returns the full reference of a block from the cache, the inputs or the store.</summary>
    private async ValueTask<L2BlockRef?> ResolveAsync(BlockId? block, L2BlockRef?[] known)
    {
        if (block is not { } id) return null;
        return Ancestors.Find(id)?.Block ?? Array.Find(known, b => b?.Id == id) ?? (await _stored.FindAsync(id))?.Block
            ?? new L2BlockRef(id, default, chain.TimestampOf(id.Number), null, 0);
    }

    private Head? Describe(L2BlockRef? reference, Head? before, Instant now)
    {
        if (reference is not { } block) return null;
        return block.Id == before?.Id ? before : new Head(block, OriginOf(block.Id), now.TimeOfDay(ClockAdjustment));
    }

    private HeadSource OriginOf(BlockId block)
    {
        ForkChoiceStore inputs = Record.Inputs;
        if (block == inputs.AdminTarget?.Id) return HeadSource.Administrator;
        return block == inputs.Unsafe?.Id || block.Number <= inputs.Safe?.Id.Number
            ? HeadSource.TrustedSource : HeadSource.Signature;
    }

    private async ValueTask WriteAsync(Instant now)
    {
        PersistedHeadState writing = Record;
        await write(writing);
        _written = writing;
        _writtenAt = now;
    }

    private static BlockId? TopOf(BlockRun? run) => run is { } r ? new BlockId(r.Range.Last, r.LastHash) : null;

    private static ulong CountFrom(ulong? height, Gap? gap) =>
        gap is { Range.Last: var last } && height <= last ? last - height.Value + 1 : 0;

    private static ulong CountMissing(BlockId head, BlockId? contiguous, ulong from, IReadOnlyList<BlockRun> runs)
    {
        ulong first = contiguous?.Number + 1 ?? from;
        ulong missing = head.Number < first ? 0 : head.Number - first + 1;
        foreach (BlockRun run in runs.Where(r => r.Range.First >= first && r.Range.First <= head.Number))
            missing -= Math.Min(run.Range.Last, head.Number) - run.Range.First + 1;
        return missing;
    }

    /// <param name="NeedsNextTarget">True if an earlier head was the sync target, and is stored now.</param>
    private readonly record struct CanonicalUpdate(
        HeadBranchStatus Branch, (BlockId, CanonicalEntry)? Obstacle, bool NeedsNextTarget);
}
