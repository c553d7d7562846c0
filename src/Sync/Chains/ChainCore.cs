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

    private static readonly TimeSpan RepostTimeout = TimeSpan.FromMinutes(3);

    public ChainCore(ChainState state, ChainTime now)
    {
        State = state;
        Order = new RangeOrder(state);
        Holds = new HoldList(state, now.Steady);
        Chunks = new ChunkTable(state, Streams, Holds);
        Chunks.Restore(now);
    }

    public ChainState State { get; }

    public RangeOrder Order { get; }

    public HoldList Holds { get; }

    public StreamLeases Streams { get; } = new();

    public ChunkTable Chunks { get; }

    /// <summary>Returns the open range that satisfies a request, or null.</summary>
    public OpenRange? FindSame(RangeRequest request) =>
        State.Ranges.Find(r => IsSame(r, request) && RangeOwners.CanJoin(r, request) && !IsChunkEnding(r));

    /// <summary>Returns the range that must be canceled first, because each purpose has one range; or null.</summary>
    public OpenRange? FindReplaced(RangeRequest request) =>
        request.Purpose is null ? null : State.Ranges.Find(r => r.Purpose == request.Purpose);

    /// <summary>Returns the human-readable reason why no further range of a kind can be opened, or null.</summary>
    public string? CheckCapacity(RangeKind kind)
    {
        RangeKindRules rules = kind.Rules;
        return State.Ranges.Count(r => r.Rules.IsInternal == rules.IsInternal) >= rules.OpenMax
            ? $"{rules.OpenMax} ranges of this chain are already open; cancel one or wait."
            : null;
    }

    public OpenRange Open(string id, RangeRequest request, ChainTime now, ChainDecision decision)
    {
        OpenRange range = new(id, request.Purpose, request.Target)
        {
            Priority = request.Priority,
            IsConfirmed = request.IsConfirmed,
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
        decision.WriteAndNotify();
        return range;
    }

    /// <summary>Applies the caller, priority and preferred peer of a repeated request to the open range.</summary>
    public void Join(OpenRange range, RangeRequest request, ChainTime now, ChainDecision decision)
    {
        (int Priority, RangeTarget, bool) before = (range.Priority, range.Target, range.IsConfirmed);
        range.RenewedAt = now.Steady;
        range.IsConfirmed |= request.IsConfirmed;
        range.Target = range.Target with { PreferredPeer = request.Target.PreferredPeer ?? range.Target.PreferredPeer };
        bool hasNewOwners = range.Rules.Owner == RangeOwnership.Callers && RangeOwners.Join(range, request);
        if (range.Rules.IsInternal && !request.KeepsPriority) range.Priority = request.Priority;
        if (range.Priority != before.Priority) Order.Prioritize(range);
        if (hasNewOwners || before != (range.Priority, range.Target, range.IsConfirmed)) decision.WriteAndNotify();
        if (RangeOwners.MustResume(range)) Pause(range, isOn: false, decision);
    }

    public RangeCommandResult Execute(string rangeId, CallerCommand command, ChainDecision decision)
    {
        if (State.Find(rangeId) is not { } range) return RangeCommandResult.Ended;
        RangeCommandResult result = RangeOwners.Authorize(range, command);
        if (result == RangeCommandResult.Withdrawn)
        {
            RangeOwners.Withdraw(range, command.Caller);
            Order.Prioritize(range);
            decision.WriteAndNotify();
        }

        if (result != RangeCommandResult.Done) return result;
        if (command.Action == RangeAction.Pause)
            range.PausedBy = !command.IsForced && RangeOwners.IsOwner(range, command.Caller) ? command.Caller : null;
        Action apply = command.Action switch
        {
            RangeAction.Pause => () => Pause(range, isOn: true, decision),
            RangeAction.Resume => () => Pause(range, isOn: false, decision),
            RangeAction.Cancel => () => Abandon(range, decision),
        };
        apply();
        return result;
    }

    /// <summary>Applies the timeouts, and admits the ranges whose wait for pruning is over.</summary>
    public void Review(ChainTime now, ChainDecision decision)
    {
        Holds.ExpirePruning(now, decision);
        foreach (OpenRange range in State.Ranges.Where(r => r.AwaitsPruning && !Holds.MustWait(r, now)))
        {
            range.AwaitsPruning = false;
            decision.Admitted.Add(range);
            decision.MustWrite = true;
        }
    }

    /// <summary>Polls a range, or cancels it if nobody needs it anymore.</summary>
    public void Poll(OpenRange range, ChainTime now, ChainDecision decision)
    {
        if (!State.Ranges.Contains(range)) return;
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
        Chunks.OnProgress(rangeId, progress, now);
        if (progress.HasEnded) Close(rangeId, progress, now, decision);   // its own notification was lost
        else if (progress.IsPaused != range.IsPaused) SetPaused(range, progress.IsPaused, decision);   // a command was lost
        else if (RangeOwners.MustResume(range)) Pause(range, isOn: false, decision);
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
        State.Ranges.Remove(range);
        if (range.Rules.Listing == RangeListing.Default) State.Ended.Add(rangeId);
        if (State.Ended.Count > EndedMax) State.Ended.RemoveAt(0);
        decision.Closed.Add(range);
        decision.WriteAndNotify();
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

    private bool IsChunkEnding(OpenRange range) =>
        range.Rules.Lease == RangeLease.Streams && !State.Chunks.Exists(c => c.RangeId == range.Id);

    private void Pause(OpenRange range, bool isOn, ChainDecision decision)
    {
        SetPaused(range, isOn, decision);
        decision.Commands.Add(new ChainCommand.Pause(range, isOn));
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
