using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Grains.Documents;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>
/// Manages the anchors, open ranges and peers of one chain. Assigns heights to ranges and ensures that every unfinished range is
/// running.
/// </summary>
/// <remarks>
/// The grain persists the document and calls other grains. <see cref="ChainAnchors"/>, <see cref="ChainPeers"/>,
/// <see cref="ChainRangeOrder"/>, <see cref="ChainReadHolds"/>, <see cref="RangeOwners"/>, <see cref="RangeTargetResolver"/> and
/// <see cref="RangeAnchorTracker"/> make the decisions. <see cref="ChainStreams"/> and <see cref="ChunkProvider"/> make those
/// for streams.
/// </remarks>
[GrainType("chain")]
internal sealed class ChainGrain(
    [PersistentState("chain", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    IBlockStores stores,
    NextRangeId nextId,
    TimeProvider time,
    ILogger<ChainGrain> log)
    : GrainWithDocument<ChainDocument>(state, new FencingEpoch(time)), IChainGrain, IRemindable
{
    /// <summary>Maximum number of recorded silos; the one that joined first is evicted first.</summary>
    private const int SilosMax = 256;

    /// <summary>Maximum number of ended ranges that are listed.</summary>
    private const int EndedMax = 256;

    /// <summary>
    /// Interval for polling each range and resending its context, even if nothing changed, because any message to the chain may
    /// be lost.
    /// </summary>
    private static readonly TimeSpan ReviewPeriod = TimeSpan.FromSeconds(2);

    /// <summary>Maximum wait for a new head's rank to be stored. A longer walk continues in the background.</summary>
    private static readonly TimeSpan WalkTimeout = TimeSpan.FromMilliseconds(250);

    /// <summary>Maximum duration of a long poll. Orleans deactivates or migrates a grain only after its calls end.</summary>
    private static readonly TimeSpan ChunkWaitMax = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Number of low bits of a sequence number that count the messages within an epoch. The high bits hold the epoch.
    /// </summary>
    private const int SequenceBits = 32;

    private readonly Dictionary<string, (long Generation, long Sequence)> _lastStateChange = [];
    private readonly NodeRangeLeases _leases = new(time);
    private ChainAnchors _anchors = null!;   // set on activation, once the state is loaded
    private ChainPeers _peers = null!;
    private ChainRangeOrder _order = null!;
    private ChainReadHolds _holds = null!;
    private RangeAnchorTracker _rangeAnchors = null!;
    private ChainStreams _streams = null!;
    private ChunkProvider _chunks = null!;
    private long _sequence;

    private ulong ChainId => ChainGrainKey.Parse(this);

    protected override (string Name, bool IsNeeded)? Reminder => ("unfinished-ranges", Document.Ranges.Count > 0);

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _anchors = new ChainAnchors(Document, stores.Find(ChainId));
        _peers = new ChainPeers(Document, time);
        _order = new ChainRangeOrder(Document);
        _holds = new ChainReadHolds(Document, time);
        _rangeAnchors = new RangeAnchorTracker(_anchors);
        _streams = new ChainStreams(Document, time);
        _streams.Review();
        _chunks = new ChunkProvider(_streams, _anchors, _holds, new ChunkBacklog(ChainId, Document, stores), time, PostRange);
        this.RegisterGrainTimer(
            ReviewAsync, new GrainTimerCreationOptions { DueTime = ReviewPeriod, Period = ReviewPeriod, KeepAlive = true });
        return Task.CompletedTask;
    }

    public async Task<RangePostResult> PostRange(RangePost post)
    {
        RangeTargetResolver resolver = new(ChainId, _anchors, stores, time);
        (RangeTarget? resolved, string? refusal) = await resolver.ResolveAsync(post);
        if (resolved is not { } target) return Refuse(refusal!);
        ChainDocument.OpenRange? same = Document.Ranges.Find(
            r => r.Purpose == post.Purpose && IsSame(r.Target, target, post.Deadline) && RangeOwners.CanJoin(r, post));
        if (same is not null)
        {
            _leases.Renew(same.Id);
            await AdjustAsync(same, post);
            return new RangePostResult(same.Id, true, null);
        }

        if (post.Purpose is { } purpose && Document.Ranges.Find(r => r.Purpose == purpose) is { } previous)
            await CancelRange(previous.Id);
        if (RangePostRules.CheckCapacity(post, Document.Ranges) is { } full) return Refuse(full) with { IsTemporary = true };

        ChainDocument.OpenRange range = new()
        {
            Id = nextId(),
            Priority = post.Priority,
            IsConfirmed = post.IsConfirmed,
            Purpose = post.Purpose,
            Target = RangeDocument.From(
                ToStartRequest(target, post.PreferredPeer, post.Deadline, Context([], post.Priority, null))),
        };
        range.Target.Began = time.GetUtcNow();
        range.AwaitsPruning = post.Purpose is null && _holds.MustWait(range.Target);
        if (range.IsForCaller)
        {
            await CheckDiskAsync();
            range.Owners = [];
            RangeOwners.Join(range, post);
        }

        // Persist first, so that a crash after the response cannot lose the range.
        Document.Ranges.Add(range);
        _order.Prioritize(range);
        try
        {
            await WriteAsync();
        }
        catch
        {
            // The caller gets an error, so the range must not run.
            Document.Ranges.Remove(range);
            throw;
        }

        await StartAsync(range);
        await NotifyRangesAsync();
        return new RangePostResult(range.Id, false, null);

        static RangePostResult Refuse(string reason) =>
            new(null, false, reason) { LacksAnchor = reason == RangeTargetResolver.NoAnchor };
    }

    public Task<AnchorPostResult> PostAnchor(Anchor anchor) => PostAsync(anchor, "administrator", isHead: false);

    /// <remarks>Waits for a short walk, so that the store has the rank when the head grain publishes the head.</remarks>
    public async Task<AnchorPostResult> MoveHead(Anchor head)
    {
        AnchorPostResult posted = await PostAsync(head, "trusted source", isHead: true);
        await _anchors.WalkOf(head).WaitAtMostAsync(WalkTimeout, time);
        await RaiseAsync();
        return posted;
    }

    public async Task LowerRank(BlockRange range, TrustRank maxRank)
    {
        if (await _anchors.LowerAsync(range, maxRank)) await WriteAsync();
        await RaiseAsync();
    }

    private async Task<AnchorPostResult> PostAsync(Anchor anchor, string source, bool isHead)
    {
        if (!anchor.IsChainRank || !Enum.IsDefined(anchor.Rank)) return new AnchorPostResult(false, null);
        AnchorPostResult posted = _anchors.Post(anchor, source, isHead, out HashConflict? conflict);
        if (conflict is { } found) Log.HashConflictFound(log, "-", found.Number, found.Expected, found.Source, found.Found);
        if (!posted.Accepted) return posted;
        await WriteAsync();
        await RaiseAsync();
        return posted;
    }

    public async Task<RangeCommandResult> ExecuteRangeCommand(RangeCommand command)
    {
        if (Document.Ranges.Find(r => r.Id == command.RangeId) is not { } range) return RangeCommandResult.Ended;
        RangeCommandResult result = RangeOwners.Authorize(range, command);
        switch (result, command.Action)
        {
            case (RangeCommandResult.Withdrawn, _):
                RangeOwners.Withdraw(range, command.Caller);
                _order.Prioritize(range);
                await WriteAsync();
                await NotifyRangesAsync();
                break;
            case (RangeCommandResult.Done, RangeAction.Cancel):
                // Persist the withdrawals first, so that no caller joins a range whose cancellation is in flight.
                RangeOwners.WithdrawAll(range);
                await WriteAsync();
                await CancelRange(range.Id);
                break;
            case (RangeCommandResult.Done, RangeAction.Pause):
                range.PausedBy = !command.IsForced && RangeOwners.IsOwner(range, command.Caller) ? command.Caller : null;
                await PauseAsync(range, on: true);
                break;
            case (RangeCommandResult.Done, RangeAction.Resume):
                await PauseAsync(range, on: false);
                break;
        }

        return result;
    }

    private async Task PauseAsync(ChainDocument.OpenRange range, bool on)
    {
        await ConfirmEpochAsync();
        ISyncRangeGrain grain = GrainFactory.GetRange(ChainId, range.Id);
        if ((await grain.GetReport()).State == RangeState.Unknown) await StartAsync(range);   // its post failed halfway
        await PersistPauseAsync(range, on);
        await grain.Pause(on);
        await NotifyRangesAsync();
    }

    public async Task<bool> CancelRange(string rangeId)
    {
        if (Document.Ranges.Find(r => r.Id == rangeId) is null) return false;
        await ConfirmEpochAsync();
        await GrainFactory.GetRange(ChainId, rangeId).Cancel();
        await CloseAsync(rangeId);
        return true;
    }

    public async Task<ulong> ReservePruning(BlockRange due)
    {
        (ulong end, bool isChanged) = _holds.Reserve(due, _streams.LowestHeld);
        _streams.OnPruning(isDelayed: end <= due.Last && end == _streams.LowestHeld);
        if (isChanged || HasFailedWrite) await WriteAsync();
        return end;
    }

    public Task ReportPruning(bool isRunning) => _holds.Report(isRunning) ? WriteAsync() : Task.CompletedTask;

    public Task RenewStream(string streamId)
    {
        _streams.Renew(streamId);
        return Task.CompletedTask;
    }

    public async Task<ChunkStatus> RequestChunks(ChunkDemand demand)
    {
        IBlockStore store =
            stores.Find(ChainId) ?? throw new SiloNotReadyException($"This silo has no store for chain {ChainId}.");
        _streams.Demand(demand.StreamId, demand.Chunks);
        await EndExpiredChunksAsync();
        return await _chunks.ProvideAsync(store, demand);
    }

    public async Task<bool> WaitForChunk(ChunkRequest request, TimeSpan wait)
    {
        if (_streams.Find(request) is not { } chunk) return false;
        if (chunk.RangeId is not null) await chunk.Ended.Task.WaitAtMostAsync(wait < ChunkWaitMax ? wait : ChunkWaitMax, time);
        return chunk is { RangeId: null, Failure: null };
    }

    public Task ReleaseChunks(string streamId, bool isClosed)
    {
        if (isClosed) _streams.Close(streamId);
        else _streams.Demand(streamId, []);
        return EndExpiredChunksAsync();
    }

    private async Task EndExpiredChunksAsync()
    {
        foreach (ChainStreams.Chunk chunk in _streams.FindExpired(isPruningOverdue: _holds.IsDraining))
        {
            if (chunk.RangeId is { } rangeId) await CancelRange(rangeId);
            _streams.Remove(chunk);
        }
    }

    public async Task<SiloList> JoinSilo(string peerId)
    {
        if (!Document.Silos.Contains(peerId))
        {
            if (Document.Silos.Count == SilosMax) Document.Silos.RemoveAt(0);
            Document.Silos.Add(peerId);
            await WriteAsync();
        }

        return new SiloList([.. Document.Silos]);
    }

    public async Task<PeerReport> AddPeer(string peerId, string[] addresses, bool configured)
    {
        PeerReport report = await GrainFactory.GetPeer(peerId).Configure(new PeerSetup(ChainId, addresses, configured));

        // Persist the peer here: its own update may be lost in a crash, and then its grain would never be activated.
        _peers.Touch(peerId);
        await WriteAsync();
        return report;
    }

    public async Task<bool> ForgetPeer(string peerId)
    {
        if (!Document.Peers.Contains(peerId)) return false;
        bool changed = _peers.Remove(peerId);
        await WriteAsync();
        if (changed) await NotifyRangesAsync();
        return true;
    }

    public async Task PeerChanged(PeerAvailabilityUpdate update)
    {
        (bool isDocumentChanged, bool isContextChanged) = _peers.Apply(update);
        if (isDocumentChanged) await WriteAsync();
        if (isContextChanged) await NotifyRangesAsync();
    }

    public Task Poke() => ReviewAsync();

    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        await OnReminderAsync();
        await ReviewAsync();
    }

    public Task<ChainReport> GetReport() => Task.FromResult(new ChainReport(
        ChainId,
        Anchors: _anchors.HighestFirst,
        RangeIds: [.. Document.Ranges.Where(static r => r.Purpose is null).Select(static r => r.Id)],
        PeerIds: [.. Document.Peers.Where(static id => !NodeSourceKey.Is(id))],
        UsablePeerIds: [.. _peers.Usable.Where(static id => !NodeSourceKey.Is(id))],
        BannedPeerIds: [.. Document.BannedPeers],
        EndedRangeIds: [.. Document.Ended])
    {
        SiloPeerIds = [.. Document.Silos],
        AvailablePeers = _peers.Available,
        PeerProblems = [.. _peers.Problems],
        InternalRangeIds = [.. Document.Ranges.Where(static r => !r.IsForCaller).Select(static r => r.Id)],
        GossipOnlyPeerIds = [.. _peers.GossipOnly],
        NodeSourceIds = [.. Document.Peers.Where(NodeSourceKey.Is)],
        OpenStreams = _streams.Count,
    });

    public async Task RangeStateChanged(RangeStateChange change)
    {
        if (_lastStateChange.TryGetValue(change.RangeId, out (long Generation, long Sequence) last)
            && (change.Generation, change.Sequence).CompareTo(last) <= 0)
        {
            return;
        }

        if (Document.Ranges.Find(r => r.Id == change.RangeId) is null) return;
        _lastStateChange[change.RangeId] = (change.Generation, change.Sequence);
        if (change.State.HasEnded()) await CloseAsync(change.RangeId);
    }

    /// <summary>
    /// Polls every open range. Starts those that never started, replaces anchors that were reorged out, and closes ranges whose
    /// end notification was lost or whose node no longer needs them.
    /// </summary>
    private async Task ReviewAsync()
    {
        await ConfirmEpochAsync();
        if (_holds.ExpirePruning()) await TryAsync(WriteAsync());
        _streams.Review();
        await TryAsync(EndExpiredChunksAsync());
        if (Document.Ranges.Exists(static r => r.IsForCaller) && await CheckDiskAsync()) await NotifyRangesAsync();
        Dictionary<string, RangeReport> reports = [];
        foreach (ChainDocument.OpenRange range in Document.Ranges.ToArray())
        {
            try
            {
                if (_leases.HasExpired(range) || RangeOwners.IsAbandoned(range)) await CancelRange(range.Id);
                else reports[range.Id] = await ReviewAsync(range);
            }
            catch (Exception e) when (TransientErrors.IsTransient(e))
            {
                // One failing range must not block the others.
                SharedLog.CallFailed(log, "range", e);
            }
        }

        if (_order.ReorderStuck(reports)) await NotifyRangesAsync();
        if (Document.Ranges.Count > 0) await Task.WhenAll(_peers.TakeSilent().Select(WakePeerAsync));
        await RaiseAsync();
        if (HasFailedWrite) await TryAsync(WriteAsync());   // otherwise a newly known peer would never be persisted
    }

    private async Task<RangeReport> ReviewAsync(ChainDocument.OpenRange range)
    {
        if (range.AwaitsPruning && !_holds.MustWait(range.Target)) await AdmitAsync(range);
        (Anchor? replacement, string? endReason) = await _rangeAnchors.CheckAsync(range);
        if (replacement is { } anchor) await ReplaceAnchorAsync(range, anchor);
        RangeReport report = await StartAsync(range, endReason);
        _streams.OnReport(report);
        bool isPaused = report.State == RangeState.Paused;
        if (report.State.HasEnded()) await CloseAsync(range.Id);
        else if (isPaused != range.Paused) await PersistPauseAsync(range, isPaused);   // a command never reached the range
        else if (RangeOwners.MustResume(range)) await PauseAsync(range, on: false);
        else if (_order.Overlaps.Before(range.Id).Any())
            await GrainFactory.GetRange(ChainId, range.Id).OthersStored(ended: false);
        return report;
    }

    /// <summary>Decides whether callers' ranges wait for disk space. If the store does not respond, nothing changes.</summary>
    /// <returns>True if the decision has changed.</returns>
    private async Task<bool> CheckDiskAsync()
    {
        if (stores.Find(ChainId) is not { } store) return false;
        try
        {
            return _order.SetDiskWait(await store.CheckCallerSpaceAsync(CancellationToken.None));
        }
        catch (IOException e)
        {
            SharedLog.CallFailed(log, "store", e);
            return false;
        }
    }

    /// <summary>Lets a waiting range start. Persisted first, because the range's blocks are held only from then on.</summary>
    private async Task AdmitAsync(ChainDocument.OpenRange range)
    {
        range.AwaitsPruning = false;
        try
        {
            await WriteAsync();
        }
        catch
        {
            range.AwaitsPruning = true;
            throw;
        }
    }

    private async Task ReplaceAnchorAsync(ChainDocument.OpenRange range, Anchor anchor)
    {
        Anchor previous = range.Target.ToTarget().Anchor;
        Log.AnchorReplaced(log, range.Id, previous.Block, anchor.Block);
        range.Target.AnchorNumber = anchor.Number;
        range.Target.AnchorHash = anchor.Hash;
        range.Target.AnchorRank = anchor.Rank;
        await WriteAsync();
        await NotifyRangesAsync();
    }

    /// <summary>Activates a peer's grain, which then sends an update.</summary>
    private async Task WakePeerAsync(string peerId)
    {
        try
        {
            await GrainFactory.GetPeer(peerId).GetReport();
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            SharedLog.CallFailed(log, "peer", e);
        }
    }

    private Task PersistPauseAsync(ChainDocument.OpenRange range, bool on)
    {
        if (range.Paused && !on)
        {
            // Ranges that took over its heights keep them, unless it is more urgent.
            _order.PutLast(range);
            _order.Prioritize(range);
        }

        range.Paused = on;
        return WriteAsync();
    }

    private async Task RaiseAsync()
    {
        if (_anchors.Raise(e => SharedLog.CallFailed(log, "store", e))) await WriteAsync();
    }

    /// <summary>True if an open range already covers the request.</summary>
    /// <remarks>
    /// If the open range's anchor is trusted by the chain, the range also serves a caller that supplies the same anchor with
    /// caller rank, because its blocks are visible to all readers. The deadlines must be equal, or one caller's deadline could
    /// end a range that the other still needs.
    /// </remarks>
    private static bool IsSame(RangeDocument open, RangeTarget target, DateTimeOffset? deadline)
    {
        RangeTarget existing = open.ToTarget();
        bool isEnough = existing.Anchor.Rank == target.Anchor.Rank || (existing.Anchor.IsChainRank && !target.Anchor.IsChainRank);
        return isEnough && open.Deadline == deadline && (existing with { Anchor = target.Anchor, PreferredPeer = null }) == target
            && (existing.Anchor.Number, existing.Anchor.Hash) == (target.Anchor.Number, target.Anchor.Hash);
    }

    /// <summary>Applies the caller, priority and preferred peer of a repeated post to the open range.</summary>
    private async Task AdjustAsync(ChainDocument.OpenRange range, RangePost post)
    {
        (int Priority, string? Peer, bool IsConfirmed) before = (range.Priority, range.Target.PreferredPeer, range.IsConfirmed);
        range.IsConfirmed |= post.IsConfirmed;
        bool hasNewOwners = post.Purpose is null && RangeOwners.Join(range, post);
        if (post.Purpose is not null && !post.AnyPriority) range.Priority = post.Priority;
        range.Target.PreferredPeer = post.PreferredPeer ?? range.Target.PreferredPeer;
        if (range.Priority != before.Priority) _order.Prioritize(range);

        // The owner may be known only in memory, from an attempt whose write failed.
        if (hasNewOwners || HasFailedWrite || before != (range.Priority, range.Target.PreferredPeer, range.IsConfirmed))
        {
            await WriteAsync();
            await NotifyRangesAsync();
        }

        if (RangeOwners.MustResume(range)) await PauseAsync(range, on: false);
    }

    /// <summary>Ensures that a range is running with the anchor recorded in this grain.</summary>
    /// <param name="anchorReorgReason">Reason why the anchor is no longer usable; null if it is usable.</param>
    private Task<RangeReport> StartAsync(ChainDocument.OpenRange range, string? anchorReorgReason = null) =>
        GrainFactory.GetRange(ChainId, range.Id).Start(
            ToStartRequest(range.Target.ToTarget(), range.Target.PreferredPeer, range.Target.Deadline, ContextOf(range))
                with
            { IsInternal = range.Purpose is not null, AnchorReorgReason = anchorReorgReason });

    private async Task CloseAsync(string rangeId)
    {
        // Notify the ranges that were waiting for its blocks, so that they check the store.
        foreach (RangeDemand waiting in _order.Overlaps.Behind(rangeId))
            await GrainFactory.GetRange(ChainId, waiting.Id).OthersStored(ended: true);
        _order.OnClosed(rangeId);
        _rangeAnchors.OnClosed(rangeId);
        _leases.OnClosed(rangeId);
        _lastStateChange.Remove(rangeId);
        if (Document.Ranges.Find(r => r.Id == rangeId) is not { } range) return;

        // One write replaces the open range with its hold, so pruning always sees one of them.
        if (range.Purpose is null && (await GrainFactory.GetRange(ChainId, rangeId).GetReport()).ReadableUntil is { } until)
            _holds.Add(range, until);
        if (range.IsChunk) _streams.OnClosed(await GrainFactory.GetRange(ChainId, rangeId).GetReport());
        Document.Ranges.Remove(range);
        if (range.Purpose is null) Document.Ended.Add(rangeId);
        if (Document.Ended.Count > EndedMax) Document.Ended.RemoveAt(0);

        _anchors.OnStored(new BlockRange(range.Target.First, range.Target.AnchorNumber));
        await WriteAsync();
        await NotifyRangesAsync();
    }

    /// <summary>
    /// Call before this activation sends commands to ranges. If a later activation may have taken over, checks by writing the
    /// state.
    /// </summary>
    /// <exception cref="OrleansException">Another activation has taken over, or the check failed.</exception>
    private async Task ConfirmEpochAsync()
    {
        Epoch.Renew();
        if (!Epoch.IsHeld && Document.Ranges.Count > 0) await WriteAsync();
    }

    private async Task NotifyRangesAsync()
    {
        await ConfirmEpochAsync();
        foreach (ChainDocument.OpenRange range in Document.Ranges.ToArray())
        {
            await GrainFactory.GetRange(ChainId, range.Id).SetContext(ContextOf(range));
        }
    }

    private RangeContext ContextOf(ChainDocument.OpenRange range)
    {
        (BlockRange[] withheld, int priority) = _order.AssignmentOf(range);
        return Context(withheld, priority, range.Target.PreferredPeer) with
        {
            ReadLimit = _holds.LimitOf(range.Target),
            AwaitsPruning = range.AwaitsPruning,
            DiskWait = _order.DiskWaitOf(range),
            IsConfirmed = range.IsConfirmed,
            Caller = RangeOwners.FindMostUrgent(range),
            PostedBy = RangeOwners.ListCallers(range),
        };
    }

    /// <remarks>The epoch keeps sequence numbers above those of previous activations, whose messages may still arrive.</remarks>
    private RangeContext Context(IReadOnlyList<BlockRange> withheld, int priority, string? preferredPeer) => new(
        (Epoch.Value << SequenceBits) + ++_sequence,
        _peers.AvailableTo(priority),
        [.. withheld],
        priority,
        _peers.DescribeProblems(ChainId, stores.SpecOf(ChainId)?.Network),
        [.. _peers.Unavailable.Except(_peers.GossipOnly)],
        preferredPeer);

    private static StartRangeRequest ToStartRequest(
        RangeTarget target, string? preferredPeer, DateTimeOffset? deadline, RangeContext context) =>
        new(
            target.Range.First,
            target.Range.Last,
            target.Anchor.Block,
            target.Anchor.Rank,
            target.LowerLink,
            context,
            preferredPeer,
            deadline);
}
