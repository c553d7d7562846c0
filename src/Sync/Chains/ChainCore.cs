using OpSync.Codec.Primitives;
using OpSync.Sync.Holds;
using OpSync.Sync.Ranges;

namespace OpSync.Sync.Chains;

/// <summary>Opens, shares, pauses and closes the ranges of one chain. Each method adds its effects to a decision.</summary>
internal sealed class ChainCore
{
    /// <summary>Interval at which the owner of a range with <see cref="RangeLease.Reposted"/> posts it again.</summary>
    public static readonly TimeSpan RepostInterval = TimeSpan.FromSeconds(30);

    /// <summary>Maximum number of ended ranges that are listed.</summary>
    private const int EndedMax = 256;

    /// <summary>Bounds the document while deletions fail. Beyond it, the oldest range keeps its stored state.</summary>
    private const int DiscardedMax = 1_024;

    private static readonly TimeSpan RepostTimeout = TimeSpan.FromMinutes(3);

    public ChainCore(ChainState state, ChainTime now)
    {
        State = state;
        Order = new RangeOrder(state);
        Holds = new HoldList(state, now.Steady);
        Chunks = new ChunkTable(state, Streams, Holds);
        Chunks.Restore(now);
        Failures = new RangeFailureList(state);
        Fetched = new FetchedBlockCounter(now.Wall);
        Quota = new CallerQuota(state);
    }

    public ChainState State { get; }

    public RangeOrder Order { get; }

    public HoldList Holds { get; }

    public StreamLeases Streams { get; } = new();

    public ChunkTable Chunks { get; }

    public RangeFailureList Failures { get; }

    public FetchedBlockCounter Fetched { get; }

    public CallerQuota Quota { get; }

    /// <summary>Returns the open range that satisfies a request, or null.</summary>
    public OpenRange? FindSame(RangeRequest request) =>
        State.Ranges.Find(r => IsSame(r, request) && RangeOwners.CanJoin(r, request) && !IsChunkEnding(r));

    /// <summary>Returns the open range that satisfies a post without an anchor, or null.</summary>
    /// <remarks>
    /// The heads and the available sources change, so the same post would get another anchor each time. A source's anchor makes
    /// the blocks visible only through its range, so only an owner joins that.
    /// </remarks>
    public OpenRange? FindRepeated(BlockRange heights, BlockId? lowerLink, DateTimeOffset? deadline, string? caller) =>
        State.Ranges.Find(r => r.Kind == RangeKind.Posted && !RangeOwners.IsAbandoned(r)
            && (r.Heights, r.Target.LowerLink, r.Deadline) == (heights, lowerLink, deadline)
            && (r.Target.Anchor.Rank is TrustRank.Signed or TrustRank.Safe or TrustRank.Finalized
                || (r.IsConfirmed && caller is not null && RangeOwners.IsOwner(r, caller))));

    /// <summary>Returns the range that must be canceled first, because each purpose has one range; or null.</summary>
    public OpenRange? FindReplaced(RangeRequest request) =>
        request.Purpose is null ? null : State.Ranges.Find(r => r.Purpose == request.Purpose);

    /// <summary>Returns the human-readable reason why a caller can open no further range of a kind, or null.</summary>
    /// <param name="caller">See <see cref="RangeRequest.Caller"/>.</param>
    public string? CheckCapacity(RangeKind kind, string? caller)
    {
        RangeKindRules rules = kind.Rules;
        List<OpenRange> open = State.Ranges.FindAll(r => r.Rules.IsInternal == rules.IsInternal);
        int owned = RangeOwners.CountOwned(open, caller);
        if (rules.PerCaller is { } limit && owned >= limit.OpenMax && open.Count >= limit.WaivedBelow)
        {
            return $"{RangeOwners.Describe(caller)} has reached its limit, with {owned} open ranges on this chain. A caller may "
                + $"have {limit.OpenMax}, or more while the chain has fewer than {limit.WaivedBelow}. "
                + "Cancel some of these ranges, or wait until they end.";
        }

        return open.Count >= rules.OpenMax
            ? $"The chain has reached its limit of {rules.OpenMax} open ranges, which all callers share. Wait until one ends."
            : null;
    }

    /// <summary>Returns the human-readable reason why a new range would circumvent an administrator's pause, or null.</summary>
    public string? CheckPauses(RangeRequest request) =>
        State.Ranges.Find(r => RangeOwners.Circumvents(request, r)) is { } paused
            ? $"An administrator has paused this caller's range of blocks {paused.Heights.First} to {paused.Heights.Last}. "
                + "To fetch any of these blocks, ask an administrator to resume or cancel that range."
            : null;

    public OpenRange Open(string id, RangeRequest request, ChainTime now, ChainDecision decision)
    {
        OpenRange range = new(id, request.Purpose, request.Target)
        {
            Priority = request.Priority,
            IsConfirmed = request.IsConfirmed,
            IsToHead = request.IsToHead,
            Deadline = request.Deadline,
            Began = now.Wall,
        };
        range.AwaitsPruning = range.Rules.Hold == HoldKind.PostedRange && Holds.MustWait(range, now);
        if (range.Rules.IsForCaller)
        {
            range.Owners = [];
            RangeOwners.Join(range, request);
        }

        State.Ranges.Add(range);
        Order.Prioritize(range);
        decision.Opened.Add(range);
        decision.Commands.Add(new ChainCommand.Start(range));
        decision.MustWrite = true;
        decision.MustNotify |= AffectsOthers(range);
        return range;
    }

    /// <summary>Applies the caller, priority and preferred peer of a repeated request to the open range.</summary>
    public void Join(OpenRange range, RangeRequest request, ChainTime now, ChainDecision decision)
    {
        (int Priority, RangeTarget, bool, bool) before = (range.Priority, range.Target, range.IsConfirmed, range.IsToHead);
        range.RenewedAt = now.Steady;
        range.IsConfirmed |= request.IsConfirmed;
        range.IsToHead &= request.IsToHead;
        range.Target = range.Target with { PreferredPeer = request.Target.PreferredPeer ?? range.Target.PreferredPeer };
        bool hasNewOwners = range.Rules.Owner == RangeOwnership.Callers && RangeOwners.Join(range, request);
        if (range.Rules.IsInternal && !request.KeepsPriority) range.Priority = request.Priority;
        if (range.Priority != before.Priority) Order.Prioritize(range);
        if (hasNewOwners || before != (range.Priority, range.Target, range.IsConfirmed, range.IsToHead))
            decision.WriteAndNotify();
        if (RangeOwners.MustResume(range)) Resume(range, decision);
    }

    /// <summary>Changes the priority of a chunk. That needs no write, because its streams request it again.</summary>
    public void SetPriority(OpenRange range, int priority, ChainDecision decision)
    {
        range.Priority = priority;
        Order.Prioritize(range);
        if (!range.IsOpening) decision.Commands.Add(new ChainCommand.Start(range));
        decision.MustNotify |= AffectsOthers(range);
    }

    public RangeCommandResult Execute(string rangeId, CallerCommand command, ChainDecision decision)
    {
        if (State.Find(rangeId) is not { } range) return Failures.Execute(rangeId, command, decision);
        RangeCommandResult result = RangeOwners.Authorize(range, command);
        if (result == RangeCommandResult.Withdrawn)
        {
            RangeOwners.Withdraw(range, command.Caller);
            Order.Prioritize(range);
            decision.WriteAndNotify();
        }

        if (result != RangeCommandResult.Done) return result;
        Action apply = command.Action switch
        {
            RangeAction.Pause => () => Pause(range, command, decision),
            RangeAction.Resume => () => Resume(range, decision),
            RangeAction.Cancel => () => Abandon(range, decision),
        };
        apply();
        return result;
    }

    /// <summary>Applies the timeouts, and decides which ranges start or stop waiting for pruning.</summary>
    public void Review(ChainTime now, ChainDecision decision)
    {
        Holds.ExpirePruning(now, decision);
        Failures.Expire(now, decision);
        foreach (OpenRange range in State.Ranges.Where(r => r.AwaitsPruning && !Holds.MustWait(r, now)))
        {
            range.AwaitsPruning = false;
            range.ProgressAt = now.Steady;
            decision.Admitted.Add(range);
            decision.MustWrite = true;
        }

        List<OpenRange> idle = Streams.AwaitPruning ? Holds.FindIdle(now) : [];
        foreach (OpenRange range in State.Ranges) range.IsYielding = idle.Contains(range);
    }

    /// <summary>Polls a range, or cancels it if nobody needs it anymore.</summary>
    public void Poll(OpenRange range, ChainTime now, ChainDecision decision)
    {
        if (range.IsOpening || !State.Ranges.Contains(range)) return;
        range.PreviousProgress = range.Progress;
        range.Progress = null;
        range.RenewedAt ??= now.Steady;
        bool hasExpired = range.Rules.Lease switch
        {
            RangeLease.None => false,
            RangeLease.Reposted => now.Steady - range.RenewedAt > RepostTimeout,
            RangeLease.Streams => IsChunkEnding(range),
        };
        bool mustEnd = hasExpired || RangeOwners.IsAbandoned(range);
        decision.Commands.Add(mustEnd ? new ChainCommand.Cancel(range.Id) : new ChainCommand.Poll(range));
    }

    public void OnPolled(string rangeId, RangeProgress progress, ChainTime now, ChainDecision decision)
    {
        if (State.Find(rangeId) is not { } range) return;
        range.Progress = progress;
        if (range.ProgressAt is null || range.Position != (progress.Stored, progress.Cursor)) range.ProgressAt = now.Steady;
        range.Position = (progress.Stored, progress.Cursor);
        Chunks.OnProgress(rangeId, progress, now);
        Count(range, progress, decision);
        if (range.IsYielding && (progress.IsPaused || progress.Stall == StallReason.WaitingForPruning))
            Yield(range, now, decision);
        if (progress.HasEnded) Close(rangeId, progress, now, decision);   // its own notification was lost
        else if (progress.IsPaused != range.IsPaused) SetPaused(range, progress.IsPaused, decision);   // a command was lost
        else if (RangeOwners.MustResume(range)) Resume(range, decision);
        else if (Order.Overlaps.Before(rangeId).Any()) decision.Commands.Add(new ChainCommand.CheckStore(rangeId, false));
    }

    /// <summary>Removes a range that has ended.</summary>
    public void Close(string rangeId, RangeProgress last, ChainTime now, ChainDecision decision)
    {
        if (State.Find(rangeId) is not { } range) return;
        foreach (RangeDemand waiting in Order.Overlaps.Behind(rangeId))
            decision.Commands.Add(new ChainCommand.CheckStore(waiting.Id, HasOtherEnded: true));

        // One write replaces the open range with its hold, so pruning always sees one of them.
        if (last.ReadableUntil is { } until) Holds.Completed.Add(range, until, now.Wall);
        Chunks.OnClosed(rangeId, last, now);
        Failures.OnClosed(range, last, now);
        Count(range, last, decision);
        State.Ranges.Remove(range);
        if (range.Rules.Listing == RangeListing.Default) State.Ended.Add(rangeId);
        if (State.Ended.Count > EndedMax) State.Ended.RemoveAt(0);
        Discard(range);
        decision.Closed.Add(range);
        decision.MustWrite = true;
        decision.MustNotify |= AffectsOthers(range);
    }

    /// <summary>Reverts the changes that must not take effect without their write. The others are written later.</summary>
    public void OnWriteFailed(ChainDecision decision)
    {
        foreach (OpenRange range in decision.Admitted) range.AwaitsPruning = true;
        foreach (OpenRange range in decision.Opened)
        {
            State.Ranges.Remove(range);
            State.Chunks.RemoveAll(c => c.RangeId == range.Id);
        }
    }

    /// <summary>Ends the hold of a range that has stopped. After pruning, it starts again and fetches what is missing.</summary>
    private static void Yield(OpenRange range, ChainTime now, ChainDecision decision)
    {
        range.IsYielding = false;
        range.AwaitsPruning = true;
        range.YieldedAt = now.Steady;
        decision.WriteAndNotify();
    }

    /// <summary>The withdrawals are written first, so that no caller joins a range whose cancellation is in flight.</summary>
    private static void Abandon(OpenRange range, ChainDecision decision)
    {
        RangeOwners.WithdrawAll(range);
        decision.MustWrite = true;
        decision.Commands.Add(new ChainCommand.Cancel(range.Id));
    }

    /// <remarks>
    /// If the open range's anchor is trusted by the chain, the range also serves a caller that supplies the same anchor with
    /// caller rank, because its blocks are visible to all readers. The deadlines must be equal, or one caller's deadline could
    /// end a range that the other still needs.
    /// </remarks>
    private static bool IsSame(OpenRange range, RangeRequest request)
    {
        Anchor open = range.Target.Anchor;
        Anchor wanted = request.Target.Anchor;
        bool isEnough = open.Rank == wanted.Rank || (open.IsChainRank && !wanted.IsChainRank);
        return isEnough && open.Block == wanted.Block && range.Purpose == request.Purpose && range.Deadline == request.Deadline
            && range.Heights == request.Target.Range && range.Target.LowerLink == request.Target.LowerLink;
    }

    /// <summary>Chunks open and close many times per second, and most of them share no height with another range.</summary>
    private bool AffectsOthers(OpenRange range)
    {
        return range.Kind != RangeKind.Chunk || State.Ranges.Exists(r => r != range && Reach(r).Overlaps(Reach(range)));

        static BlockRange Reach(OpenRange open) => new(open.Heights.First, open.Target.Anchor.Number);
    }

    private void Count(OpenRange range, RangeProgress progress, ChainDecision decision)
    {
        Fetched.Count(range, progress);
        Quota.Count(range, progress, decision);
        decision.MustNotify |= Order.SetQuotaWait(Quota.Refusal);
    }

    private void Discard(OpenRange range)
    {
        if (range.Rules.IsInternal) State.Discarded.Add(range.Id);
        if (State.Discarded.Count > DiscardedMax) State.Discarded.RemoveAt(0);
    }

    private bool IsChunkEnding(OpenRange range) =>
        range.Rules.Lease == RangeLease.Streams && !State.Chunks.Exists(c => c.RangeId == range.Id);

    /// <summary>An administrator's pause stays one, even if an owner pauses the range too.</summary>
    private void Pause(OpenRange range, CallerCommand command, ChainDecision decision)
    {
        if (range.IsPausedByAdministrator && !command.IsAdministrator) return;
        bool isAsOwner = !range.IsPausedByAdministrator && !command.IsForced && RangeOwners.IsOwner(range, command.Caller);
        range.PausedBy = isAsOwner ? command.Caller : null;
        SetPaused(range, isOn: true, decision);
        decision.Commands.Add(new ChainCommand.Pause(range, command.Caller));
        decision.MustNotify = true;
    }

    private void Resume(OpenRange range, ChainDecision decision)
    {
        SetPaused(range, isOn: false, decision);
        decision.Commands.Add(new ChainCommand.Resume(range));
        decision.MustNotify = true;
    }

    private void SetPaused(OpenRange range, bool isOn, ChainDecision decision)
    {
        if (range.IsPaused && !isOn)
        {
            // Ranges that took over its heights keep them, unless it is more urgent.
            Order.PutLast(range);
            Order.Prioritize(range);
        }

        range.IsPaused = isOn;
        decision.MustWrite = true;
    }
}
