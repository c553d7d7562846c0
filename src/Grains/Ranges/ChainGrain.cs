using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Grains.Documents;
using OpSync.Sync.Chains;
using OpSync.Sync.Holds;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Hosts a chain's <see cref="ChainCore"/>, anchors and peers, and stores them in one document.</summary>
[GrainType("chain")]
internal sealed class ChainGrain(
    [PersistentState("chain", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    IBlockStores stores,
    NextRangeId nextId,
    TimeProvider time,
    ILogger<ChainGrain> log)
    : GrainWithDocument<ChainDocument>(state, new FencingEpoch(time)), IChainGrain, IChainStoreGrain, IRemindable
{
    /// <summary>Maximum number of recorded silos; the one that joined first is evicted first.</summary>
    private const int SilosMax = 256;

    /// <summary>
    /// Interval for polling each range and resending its context, even if nothing changed, because any message to the chain may
    /// be lost.
    /// </summary>
    private static readonly TimeSpan ReviewPeriod = TimeSpan.FromSeconds(2);

    /// <summary>Maximum wait for a new head's rank to be stored. A longer walk continues in the background.</summary>
    private static readonly TimeSpan WalkTimeout = TimeSpan.FromMilliseconds(250);

    private ChainCore _core = null!;   // set on activation, once the state is loaded
    private ChainAnchors _anchors = null!;
    private AnchorWithdrawer _withdrawer = null!;
    private CallerQuotaMonitor _quota = null!;
    private ChainPeers _peers = null!;
    private RangeOpener _opener = null!;
    private RangeCommander _ranges = null!;
    private ChunkProvider _chunks = null!;
    private Task _latestWrite = Task.CompletedTask;
    private Task _previousWrite = Task.CompletedTask;

    private ulong ChainId => ChainGrainKey.Parse(this);

    private ChainTime Now => time.GetChainTime();

    /// <summary>False also during a write, because that of an interleaved call may follow a failure, and may fail too.</summary>
    private bool IsSaved => _latestWrite.IsCompletedSuccessfully;

    protected override (string Name, bool IsNeeded)? Reminder => ("unfinished-ranges", Document.Ranges.Count > 0);

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _core = new ChainCore(Document.ToState(), Now);
        _anchors = new ChainAnchors(Document, stores.Find(ChainId));
        _withdrawer = new AnchorWithdrawer(Document, _core, _anchors, stores.Find(ChainId), CommitAsync, time);
        _quota = new CallerQuotaMonitor(ChainId, _core, stores, CommitAsync, time);
        _quota.ApplyLimit();
        _peers = new ChainPeers(Document, time);
        _opener = new RangeOpener(ChainId, _core, _anchors, stores, nextId, CommitAsync, time, log);
        _ranges = new RangeCommander(ChainId, _core, _peers, GrainFactory, stores, Epoch);
        _chunks = new ChunkProvider(ChainId, _core, _anchors, _opener, stores, CommitAsync, time);
        this.RegisterGrainTimer(
            ReviewAsync, new GrainTimerCreationOptions { DueTime = ReviewPeriod, Period = ReviewPeriod, KeepAlive = true });
        this.RegisterGrainTimer(
            ReviewChunksAsync, new GrainTimerCreationOptions(ReviewPeriod, ReviewPeriod) { Interleave = true });
        return Task.CompletedTask;
    }

    public async Task<RangePostResult> PostRange(RangePost post)
    {
        ChainDecision decision = new();
        (RangeRequest? request, RangePostResult? refusal) = await _opener.PrepareAsync(post, decision);
        RangePostResult result = refusal ?? _opener.Open(request!, decision);

        // The owner may be known only in memory, from an attempt whose write failed.
        if (result.Existing && post.Kind == RangeKind.Posted && !IsSaved) decision.WriteAndNotify();
        await CommitAsync(decision);
        return result;
    }

    public async Task<RangeCommandResult> ExecuteRangeCommand(RangeCommand command)
    {
        ChainDecision decision = new();
        CallerCommand given = new(command.Action, command.Caller, command.IsAdministrator, command.IsForced);
        RangeCommandResult result = _core.Execute(command.RangeId, given, decision);
        await CommitAsync(decision);
        return result;
    }

    public async Task<bool> CancelRange(string rangeId)
    {
        if (_core.State.Find(rangeId) is null) return false;
        await CommitAsync(new ChainDecision { Commands = { new ChainCommand.Cancel(rangeId) } });
        return true;
    }

    public async Task RangeStateChanged(RangeStateChange change)
    {
        // The call that cancels a range also closes it, and must not return before that is complete.
        if (!change.State.HasEnded() || change.State == RangeState.Cancelled || _core.State.Find(change.RangeId) is null) return;
        ChainDecision decision = new();
        await _ranges.CloseAsync(change.RangeId, decision);
        await CommitAsync(decision);
    }

    public async Task<ulong> ReservePruning(BlockRange due)
    {
        ChainDecision decision = new() { MustWrite = !IsSaved };
        ulong end = _core.Holds.Reserve(due, Now, decision);
        await CommitAsync(decision);
        return end;
    }

    public Task ReportPruning(bool isRunning)
    {
        ChainDecision decision = new();
        _core.Holds.OnPruning(isRunning, Now, decision);
        return CommitAsync(decision);
    }

    public Task ReportHold(ulong first, HoldKind kind, string holder)
    {
        _core.Holds.OnReported(new Hold(first, kind, holder), Now);
        return Task.CompletedTask;
    }

    public Task RenewStream(string streamId)
    {
        _core.Streams.Renew(streamId, Now.Steady);
        return Task.CompletedTask;
    }

    public Task<ChunkStatus> RequestChunks(ChunkDemand demand) => _chunks.ProvideAsync(demand);

    public Task<bool> WaitForChunk(ChunkRequest request, TimeSpan wait) => _chunks.WaitAsync(request, wait);

    public Task ReleaseChunks(string streamId, bool isClosed) => _chunks.ReleaseAsync(streamId, isClosed);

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
        if (await _anchors.LowerAsync(range, maxRank)) await SaveAsync();
        await RaiseAsync();
    }

    /// <remarks>Waits briefly, so that the ranks are usually lowered when the command returns.</remarks>
    public async Task<AnchorWithdrawalResult> WithdrawAnchor(ulong number)
    {
        AnchorWithdrawalResult result = await _anchors.WithdrawAsync(number, stores.AnchorsOf(ChainId));
        if (result != AnchorWithdrawalResult.Withdrawn) return result;
        await SaveAsync();

        // The withdrawn anchor has blocked the configured one, if the operator has corrected its hash there.
        foreach (BlockId listed in stores.AnchorsOf(ChainId).Where(b => b.Number == number))
            await PostAnchor(new Anchor(listed, TrustRank.Configured));
        await _withdrawer.ContinueAsync(LogStoreFailure).WaitAtMostAsync(WalkTimeout, time);
        return result;
    }

    public async Task<bool> AdmitBlock(ulong number, int bytes)
    {
        if (_core.Quota.Refusal is not null) return false;
        ChainDecision decision = new();
        _core.Quota.Add(new BlockRange(number, number), bytes, decision);
        await CommitAsync(decision);
        return true;
    }

    public async Task<string?> AdmitState(long bytes)
    {
        if (_core.Quota.Refusal is { } refusal) return refusal;
        ChainDecision decision = new();
        _core.Quota.SetStateBytes(_core.State.CallerStateBytes + bytes, decision);
        await CommitAsync(decision);
        return null;
    }

    public Task ReleaseStates()
    {
        ChainDecision decision = new();
        _core.Quota.SetStateBytes(0, decision);
        return CommitAsync(decision);
    }

    public async Task<SiloList> JoinSilo(string peerId)
    {
        if (!Document.Silos.Contains(peerId))
        {
            if (Document.Silos.Count == SilosMax) Document.Silos.RemoveAt(0);
            Document.Silos.Add(peerId);
            await SaveAsync();
        }

        return new SiloList([.. Document.Silos]);
    }

    public async Task<PeerReport> AddPeer(string peerId, string[] addresses, bool configured)
    {
        PeerReport report = await GrainFactory.GetPeer(peerId).Configure(new PeerSetup(ChainId, addresses, configured));

        // Persist the peer here: its own update may be lost in a crash, and then its grain would never be activated.
        _peers.Touch(peerId);
        await SaveAsync();
        return report;
    }

    public async Task<bool> ForgetPeer(string peerId)
    {
        if (!Document.Peers.Contains(peerId)) return false;
        await CommitAsync(new ChainDecision { MustWrite = true, MustNotify = _peers.Remove(peerId) });
        return true;
    }

    public Task PeerChanged(PeerAvailabilityUpdate update)
    {
        (bool isDocumentChanged, bool isContextChanged) = _peers.Apply(update);
        return CommitAsync(new ChainDecision { MustWrite = isDocumentChanged, MustNotify = isContextChanged });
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
        RangeIds: [.. _core.State.Ranges.Where(static r => r.Rules.Listing == RangeListing.Default).Select(static r => r.Id)],
        PeerIds: [.. Document.Peers.Where(static id => !NodeSourceKey.Is(id))],
        UsablePeerIds: [.. _peers.Usable.Where(static id => !NodeSourceKey.Is(id))],
        BannedPeerIds: [.. Document.BannedPeers],
        EndedRangeIds: [.. _core.State.Ended])
    {
        SiloPeerIds = [.. Document.Silos],
        AvailablePeers = _peers.Available,
        LastResortIds = [.. _peers.LastResort],
        PeerProblems = [.. _peers.Problems],
        Ranges = [.. _core.State.Ranges.Select(ChainMessages.ToReport)],
        FailedRanges = [.. _core.State.Failures.Select(ChainMessages.ToFailedReport)],
        GossipOnlyPeerIds = [.. _peers.GossipOnly],
        NodeSourceIds = [.. Document.Peers.Where(NodeSourceKey.Is)],
        FetchedBlocks = _core.Fetched.ByOwner.ToDictionary(),
        QuotaRefusal = _core.Quota.Refusal,
        OpenStreams = _core.Streams.All.Count,
        StreamWaits = _chunks.ListWaits(),
        StreamBlocksPerSecond = _core.Chunks.Rate.Measure(Now.Steady),
    });

    private async Task<AnchorPostResult> PostAsync(Anchor anchor, string source, bool isHead)
    {
        if (!anchor.IsChainRank || !Enum.IsDefined(anchor.Rank)) return new AnchorPostResult(false, null);

        if (!isHead && await _opener.Resolver.CheckHeightAsync(anchor.Number) is { } early)
            return new AnchorPostResult(false, null) { HeightProblem = early };

        // Fork choice has already compared a head with the stored chain.
        if (!isHead && await _anchors.FindRefutationAsync(anchor) is { } stored)
        {
            // A configured anchor is posted at each start, and may have been accepted before that block was stored.
            await _anchors.RemoveWrongRivalAsync(anchor with { Hash = stored });
            await SaveAsync();
            return new AnchorPostResult(false, stored);
        }

        List<ChainDocument.FormerRank>? formerRanks = isHead ? null : await _anchors.FindFormerRanksAsync(anchor);
        await _anchors.RemoveWrongRivalAsync(anchor);
        AnchorPostResult posted = _anchors.Post(anchor, source, isHead, formerRanks, out HashConflict? conflict);
        if (conflict is { } found) Log.HashConflictFound(log, "-", found.Number, found.Expected, found.Source, found.Found);
        if (!posted.Accepted) return posted;
        await SaveAsync();
        await RaiseAsync();
        return posted;
    }

    private async Task RaiseAsync()
    {
        if (_anchors.Raise(LogStoreFailure)) await SaveAsync();
    }

    private void LogStoreFailure(Exception failure) => SharedLog.CallFailed(log, "store", failure);

    private async Task ReviewAsync()
    {
        await ConfirmEpochAsync();
        ChainDecision decision = new();
        await LogFailureAsync("store", _opener.CheckFailureAsync(decision));
        _ = _withdrawer.ContinueAsync(LogStoreFailure);
        _core.Review(Now, decision);
        await PollAsync(_core.State.Ranges.FindAll(static r => r.Kind != RangeKind.Chunk), decision);

        // Activating a peer's grain makes it send an update.
        string[] silent = _core.State.Ranges.Count > 0 ? _peers.TakeSilent() : [];
        await Task.WhenAll(silent.Select(id => LogFailureAsync("peer", GrainFactory.GetPeer(id).GetReport())));
        await RaiseAsync();
        if (HasFailedWrite) await TryAsync(SaveAsync());   // otherwise a newly known peer would never be persisted
    }

    /// <summary>The part of the review whose work grows with the streams. It interleaves, so it never delays the tip.</summary>
    private async Task ReviewChunksAsync()
    {
        await LogFailureAsync("store", _quota.ReviewAsync());
        await LogFailureAsync("range", _chunks.ReviewAsync());
        await PollAsync(_core.State.Ranges.FindAll(static r => r.Kind == RangeKind.Chunk), new ChainDecision());
        await LogFailureAsync("range", Task.WhenAll(_core.State.Discarded.ToArray().Select(_ranges.DeleteAsync)));
    }

    /// <summary>Checks the disk and the ranges' anchors, commits that with a decision, and then polls the ranges.</summary>
    private async Task PollAsync(List<OpenRange> ranges, ChainDecision decision)
    {
        if (ranges.Exists(static r => r.Rules.IsForCaller)) await LogFailureAsync("store", _opener.CheckDiskAsync(decision));
        foreach (OpenRange range in ranges)
        {
            if (!range.IsAnchorWithdrawn)
                await LogFailureAsync("store", _opener.CheckAnchorAsync(range, decision));
            else if (Document.Withdrawn is null)
                await LogFailureAsync("store", _opener.ReplaceWithdrawnAnchorAsync(range, decision));
        }

        await LogFailureAsync("range", CommitAsync(decision));

        ChainDecision polls = new();
        foreach (OpenRange range in ranges) _core.Poll(range, Now, polls);
        await LogFailureAsync("range", CommitAsync(polls));
        await CommitAsync(new ChainDecision { MustNotify = _core.Order.ReorderStuck() });
    }

    /// <summary>Writes, executes the commands, commits what follows from their responses, and then notifies the ranges.</summary>
    private async Task CommitAsync(ChainDecision decision)
    {
        foreach (OpenRange range in decision.Closed)
        {
            _anchors.OnStored(new BlockRange(range.Heights.First, range.Target.Anchor.Number));
            _chunks.OnClosed(range.Id);
        }

        try
        {
            foreach (OpenRange range in decision.Opened) range.IsOpening = true;
            if (decision.MustWrite) await SaveAsync();
            foreach (OpenRange range in decision.Opened) range.IsOpening = false;
        }
        catch
        {
            _core.OnWriteFailed(decision);
            throw;
        }

        foreach (OpenRange range in decision.Closed.Where(static r => r.Rules.IsInternal))
            _ranges.DeleteAsync(range.Id).Ignore();   // the review repeats it after a failure
        if (decision is { Commands: [], MustNotify: false }) return;
        await ConfirmEpochAsync();
        if (decision.Commands is [])
        {
            await _ranges.NotifyAsync();
            return;
        }

        ChainDecision next = new() { MustNotify = decision.MustNotify };
        try
        {
            await Task.WhenAll(decision.Commands.Select(command => _ranges.ExecuteAsync(command, next)));
        }
        finally
        {
            await CommitAsync(next);   // one failing range must not block the others
        }
    }

    /// <remarks>Changes share a write that has not begun, so a change of the head never queues behind many writes.</remarks>
    private Task SaveAsync()
    {
        Document.Update(_core.State);
        if (!_previousWrite.IsCompleted) return _latestWrite;
        _previousWrite = _latestWrite;
        return _latestWrite = WriteAsync();
    }

    /// <summary>
    /// Call before this activation sends commands to ranges. If a later activation may have taken over, checks by writing the
    /// state.
    /// </summary>
    /// <exception cref="OrleansException">Another activation has taken over, or the check failed.</exception>
    private async Task ConfirmEpochAsync()
    {
        Epoch.Renew();
        if (!Epoch.IsHeld && _core.State.Ranges.Count > 0) await SaveAsync();
    }

    /// <summary>Awaits a step that the next review repeats.</summary>
    private async Task LogFailureAsync(string callee, Task step)
    {
        try
        {
            await step;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            SharedLog.CallFailed(log, callee, e);
        }
    }
}
