using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Storing;
using OpSync.Grains.Cluster;
using OpSync.Grains.Documents;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;
using Orleans.Runtime.Placement;

namespace OpSync.Grains.Peers;

/// <summary>The grain of one peer or other data source. Executes the commands of its <see cref="PeerSupervisor"/>.</summary>
[GrainType("peer")]
internal sealed class PeerGrain(
    [PersistentState("peer", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    IPeerLinks links,
    IPeerPlacement placement,
    IBlockStores stores,
    IPeerRequestSender sender,
    INodePlacement silo,
    IOptionsMonitor<PeerPolicyOptions> peerOptions,
    IOptionsMonitor<RpcEndpointLimits> endpointOptions,
    TimeProvider time,
    ILogger<PeerGrain> log) : GrainWithDocument<PeerDocument>(state, new FencingEpoch(time)), IPeerGrain,
    IGrainMigrationParticipant
{
    private const string BatchSenderKey = "opsync.peer.batch-sender";
    private const string BatchSequenceKey = "opsync.peer.batch-sequence";
    private const int AddressesMax = 8;
    private const int ChainsMax = 128;

    /// <summary>The response while the grain waits to move. After this reason, a range may send the same request again.</summary>
    private static readonly FetchBatchResult Moving = new(0, TimeSpan.FromMilliseconds(250), RefusalReason.InFlightFull);

    private readonly long _start = time.GetTimestamp();
    private readonly PenaltyEvidenceFinder _evidence = new(stores, log);
    private PeerPolicyOptions _options = null!;   // set on activation, once the state is loaded
    private PeerSupervisor _core = null!;
    private PeerStatusPublisher _publisher = null!;
    private PeerDispatcher _dispatcher = null!;
    private LinkState _link = new(false, "not connected yet", false, [], "");
    private IGrainTimer? _timer;
    private (Guid Sender, long Sequence) _lastBatch;
    private int _openSends;

    /// <summary>A new activation must write before it dials, so an unreliable store would keep the peer disconnected.</summary>
    protected override bool SurvivesLostResponses => true;

    private PeerKey Key => new(this.GetPrimaryKeyString());

    private TimeSpan Now => time.GetElapsedTime(_start);

    /// <summary>True for a configured data source or a node of the fleet. Only an operator bans such a peer.</summary>
    private bool IsStatic => Document.Configured || NodeSourceKey.Is(Key.Value);

    private bool IsMoving => placement.FindDestination(Key) is not null;

    private bool HasOpenRequests => _openSends > 0 || links.CountOpen(Key) > 0;

    private PeerFacts Facts => new(HasAddress: Document.Addresses.Count > 0, EpochStatus);

    private PeerEpochStatus EpochStatus => Epoch switch
    {
        { IsHeld: true } => PeerEpochStatus.Held,
        { Value: 0 } => PeerEpochStatus.Unwritten,
        _ => PeerEpochStatus.InDoubt,
    };

    private ulong[] GossipOnlyChains => _link.Connected
        ? [.. Document.Chains.Where(chain => !PeerStatus.Serves(_link, chain) && links.IsGossipOnly(Key, chain))]
        : [];

    private PeerPolicyOptions CurrentOptions
    {
        get
        {
            PeerPolicyOptions peers = peerOptions.CurrentValue;
            if (NodeSourceKey.Is(Key.Value)) return RpcEndpointLimits.OfNodes.Over(peers);
            if (EndpointKey.Is(Key.Value)) return endpointOptions.CurrentValue.Over(peers);
            return ExecutionKey.Is(Key.Value) ? peers.ForExecutionClients() : peers;
        }
    }

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        // Deleting a peer's state resets its epoch, and the silo would ignore an epoch below one that it has seen.
        Document.Epoch = Math.Max(Document.Epoch, links.GetEpoch(Key));
        _publisher = new PeerStatusPublisher(GrainFactory, time);
        _options = CurrentOptions;
        _core = new PeerSupervisor(_options with { Configured = IsStatic }, Document.Policy, Now, time.GetUtcNow());
        _dispatcher = new PeerDispatcher(Key, links, sender, Epoch, _core, () => _link, () => Now);
        StartTimer();
        List<(ulong, string)> rules = [];
        foreach (ulong chain in Document.Chains.Union(stores.ChainIds))
        {
            if (stores.RulesOf(chain) is { } current) rules.Add((chain, current));
        }

        return StepAsync(new PeerEvent.Activated(rules, HasBlockedAddresses: Document.BlockedAddresses.Count > 0));
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        // An idle activation has no in-flight requests. Its link stays and reactivates the grain when the connection changes.
        if (reason.ReasonCode != DeactivationReasonCode.ActivationIdle) links.Release(Key, Epoch.Value);
        return StepAsync(new PeerEvent.Deactivating());
    }

    public void OnDehydrate(IDehydrationContext dehydrationContext)
    {
        dehydrationContext.TryAddValue(BatchSenderKey, _lastBatch.Sender);
        dehydrationContext.TryAddValue(BatchSequenceKey, _lastBatch.Sequence);
    }

    public void OnRehydrate(IRehydrationContext rehydrationContext)
    {
        rehydrationContext.TryGetValue(BatchSenderKey, out _lastBatch.Sender);
        rehydrationContext.TryGetValue(BatchSequenceKey, out _lastBatch.Sequence);
    }

    public async Task<PeerReport> Configure(PeerSetup setup)
    {
        Document.Found = setup.Found && (Document.Found || Document.Chains.Count == 0);
        foreach (string address in setup.Addresses)
        {
            if (Document.Addresses.Contains(address)) continue;
            if (Document.Addresses.Count == AddressesMax) Document.Addresses.RemoveAt(0);
            Document.Addresses.Add(address);
        }

        if (!Document.Chains.Contains(setup.ChainId) && Document.Chains.Count < ChainsMax) Document.Chains.Add(setup.ChainId);
        if (setup.Configured && !Document.Configured)
        {
            Document.Configured = true;
            RenewPolicy();
            StartTimer();
        }

        await StepAsync(new PeerEvent.Configured());
        return BuildReport();
    }

    public async Task<FetchBatchResult> Fetch(FetchBatch fetch)
    {
        // A gap of the fleet delays the move instead, because this peer may be its only source.
        if (IsMoving && !PeerDispatcher.RequesterOf(fetch).IsFleet) return Moving;
        return await ConfirmEpochAsync()
            ? _dispatcher.Fetch(fetch) with { Silo = silo.SiloName }
            : PeerDispatcher.NotConnected;
    }

    public async Task<PeerResponse> Send(ulong chainId, PeerRequest request)
    {
        // A range sends its request again. Other callers may not, so their requests delay the move.
        if (IsMoving && request.Range is not null) return new PeerResponse(FetchOutcome.NotAsked, RetryAfter: Moving.RetryAfter);
        _openSends++;
        try
        {
            return await _dispatcher.SendAsync(chainId, request);
        }
        finally
        {
            _openSends--;
        }
    }

    public async Task Report(OutcomeBatch batch)
    {
        // A silo resends a batch if it got no response. Apply each batch only once.
        if (batch.Sender == _lastBatch.Sender && batch.Sequence <= _lastBatch.Sequence) return;
        _lastBatch = (batch.Sender, batch.Sequence);

        await StepAsync(new PeerEvent.Completed(Array.ConvertAll(batch.Items, ToResult)));
        _dispatcher.Continue();
        await MoveIfDrainedAsync();
    }

    public Task ReportVerified(int blocks) => StepAsync(new PeerEvent.Verified(blocks));

    public Task ReportMisbehavior(ulong chainId) => StepAsync(new PeerEvent.Misbehaved(FetchOutcome.Malformed, chainId));

    public async Task ReportHashMismatch(HashMismatchReport report)
    {
        if (report.Rank >= TrustRank.Finalized)
        {
            Log.PeerSentWrongBlock(log, Key.Value, report.Sent.Number, report.Sent.Hash, report.Trusted);
            await StepAsync(new PeerEvent.Misbehaved(FetchOutcome.HashMismatch, report.ChainId, report.Sent.Number));
            return;
        }

        // A block that is not finalized may have been reorged out since the range started, and the peer may serve the new one.
        if (!await _evidence.IsFinalizedAsync(report.ChainId, report.Sent.Number)) return;
        await StepAsync(new PeerEvent.Suspected(report.ChainId, report.Sent));
        await ResolvePenaltiesAsync();
    }

    public Task Cancel(RangeKey range)
    {
        links.Cancel(Key, range);
        return Task.CompletedTask;
    }

    public Task CancelRequests(RangeKey range, ulong[] requestIds)
    {
        links.Cancel(Key, range, requestIds);
        return Task.CompletedTask;
    }

    public async Task<long> LinkChanged(LinkState link, long epoch)
    {
        // The link belongs to another activation: one that went idle, or one on a frozen silo. This activation's link will report
        // the same change.
        if (epoch != Epoch.Value) return Epoch.Value;
        bool sameHeaders = (_link.HeaderChains ?? []).AsSpan().SequenceEqual(link.HeaderChains ?? []);
        bool sameProblem = link.Problem == _link.Problem && link.Failures.SequenceEqual(_link.Failures);
        _link = _core.IsBanned ? link.AsBanned() : link;
        PeerCapabilities capabilities = new(link.MayGrantMore, ServesRuns: link.HeaderChains is [_, ..]);
        await StepAsync(new PeerEvent.LinkChanged(capabilities, IsDescriptionChanged: !sameHeaders || !sameProblem));
        return Epoch.Value;
    }

    public Task<PeerReport> Block(DateTimeOffset? until) =>
        ApplyOperatorActionAsync(LedgerAction.Blocked, new PeerEvent.Blocked(until));

    public Task<PeerReport> Unblock()
    {
        _publisher.RepeatUnban();
        if (_link.IsBanned) _link = _link with { Problem = Facts.HasAddress ? "" : "no address is known" };
        return ApplyOperatorActionAsync(LedgerAction.Unblocked, new PeerEvent.Unblocked());
    }

    public Task<PeerReport> Protect(bool on) =>
        ApplyOperatorActionAsync(on ? LedgerAction.Protected : LedgerAction.Unprotected, new PeerEvent.Protected(on));

    public Task<PeerReport> GetReport() => Task.FromResult(BuildReport());

    /// <summary>Removes the peer, and deletes a discovered one's state unless it records a ban, a lie or protection.</summary>
    public async Task<bool> Forget()
    {
        if (IsStatic && !links.IsGone(Key)) return false;

        // A public network supplies new peers endlessly, so only those with a penalty keep their state.
        bool isUnstored = Document is { Policy: null, Chains: [] };
        bool isDeleted = (Document.Found || isUnstored) && !_core.HasRecord;
        Document.Configured = false;
        Document.Addresses.Clear();
        Document.Chains.Clear();
        await StepAsync(new PeerEvent.Forgotten(isDeleted));
        if (isDeleted || NodeSourceKey.Is(Key.Value)) DeactivateOnIdle();   // the timer of a node would keep it active
        if (isDeleted && !isUnstored) await ClearAsync();
        return true;
    }

    private async Task OnTick()
    {
        // Of two activations, Orleans may keep the earlier one. This silo's links ignore it once they have seen the later one.
        if (Epoch.Value > 0 && links.GetEpoch(Key) > Epoch.Value)
        {
            DeactivateOnIdle();
            return;
        }

        if (EpochStatus == PeerEpochStatus.InDoubt && !await ConfirmEpochAsync()) return;
        Epoch.Renew();
        if (_options != CurrentOptions) RenewPolicy();
        if (_evidence.IsDue(_core.Policy.PendingPenalties, Now)) await ResolvePenaltiesAsync();
        await StepAsync(new PeerEvent.Tick(_publisher.IsDue));
        await MoveIfDrainedAsync();
    }

    /// <summary>Passes an event to the core, and executes its commands.</summary>
    /// <returns>False if a write was attempted and has failed.</returns>
    private async Task<bool> StepAsync(PeerEvent input)
    {
        PeerCommands todo = _core.Step(input, Facts, Now, time.GetUtcNow());
        if (todo.IsPardoned) Log.RulesChanged(log, Key.Value);
        if (todo.IsNewlyBanned) Log.PeerBanned(log, Key.Value, _core.BannedUntil);
        if (todo.StayActiveFor is { } duration) DelayDeactivation(duration);

        ChangeBlock(todo.Block);

        Task write = todo.Write == PeerWrite.None ? Task.CompletedTask : SaveAsync();
        bool isWritten = await TryAsync(write);

        bool isStoreFull = write.Exception?.InnerException?.GetBaseException() is StoreFullException;
        if (todo.Dial && _core.TryDial(Facts, isStoreFull)) links.Connect(Key, Document.Addresses, Epoch.Value);

        if (todo.Write == PeerWrite.Required) await write;   // rethrows its failure
        if (todo.Publish != PeerPublication.None) Publish(force: todo.Publish == PeerPublication.Always);
        return isWritten;
    }

    private void ChangeBlock(PeerBlockChange change) => _link = change switch
    {
        PeerBlockChange.None => _link,
        PeerBlockChange.Block => BlockLink(),
        PeerBlockChange.Unblock => UnblockLink(),
        PeerBlockChange.Disconnect => DisconnectLink(),
    };

    private LinkState BlockLink()
    {
        DateTimeOffset? until = _core.BannedUntil == DateTimeOffset.MaxValue ? null : _core.BannedUntil;
        IReadOnlyList<string> addresses = links.Block(Key, until, Document.BlockedAddresses);
        if (!addresses.SequenceEqual(Document.BlockedAddresses)) _core.OnChanged();
        Document.BlockedAddresses = [.. addresses];
        return _link.AsBanned();
    }

    private LinkState UnblockLink()
    {
        links.Unblock(Key);
        Document.BlockedAddresses = [];
        return _link;
    }

    private LinkState DisconnectLink()
    {
        // Together, these calls close the connection and stop dialing without leaving the peer blocked.
        links.Block(Key, time.GetUtcNow(), []);
        links.Unblock(Key);
        return _link with { Connected = false, Problem = "removed", Error = null };
    }

    private async Task SaveAsync()
    {
        Document.Policy = _core.BeginWrite(Now);
        await WriteAsync();
        _core.OnWritten();
    }

    private void Publish(bool force)
    {
        ulong[] chains = _core.IsBanned && Document.Chains.Count == 0 ? [.. stores.ChainIds] : [.. Document.Chains];
        _publisher.Publish(Key, Document, GetStatus(), chains, _core.Policy.InFlightCeiling, force);
    }

    /// <summary>
    /// Call before this activation uses the link. If a later activation may have taken over, checks by writing the state.
    /// </summary>
    /// <returns>False if one has taken over, or if the check failed.</returns>
    private async Task<bool> ConfirmEpochAsync() => Epoch.IsHeld || await StepAsync(new PeerEvent.WriteNeeded());

    /// <summary>Leaving would cancel open requests, and the next activation has only what is stored.</summary>
    private async Task MoveIfDrainedAsync()
    {
        if (placement.FindDestination(Key) is not { } silo || HasOpenRequests) return;

        // Send interleaves, so a request may start during the write.
        if (!await StepAsync(new PeerEvent.WriteNeeded()) || HasOpenRequests) return;
        GrainContext.Migrate(new Dictionary<string, object> { [IPlacementDirector.PlacementHintKey] = silo });
    }

    private async Task ResolvePenaltiesAsync() =>
        await StepAsync(new PeerEvent.EvidenceFound(await _evidence.FindAsync(_core.Policy.PendingPenalties, Now)));

    private async Task<PeerReport> ApplyOperatorActionAsync(LedgerAction action, PeerEvent input)
    {
        Log.PeerOperatorAction(log, Key.Value, action.ToString());
        await StepAsync(input);
        return BuildReport();
    }

    private void RenewPolicy()
    {
        _options = CurrentOptions;
        _core.SetOptions(_options with { Configured = IsStatic }, Now, time.GetUtcNow());
    }

    private void StartTimer()
    {
        _timer?.Dispose();
        _timer = this.RegisterGrainTimer(
            OnTick,
            new GrainTimerCreationOptions
            {
                DueTime = TimeSpan.FromSeconds(1),
                Period = TimeSpan.FromSeconds(1),
                KeepAlive = IsStatic
            });
    }

    private static RequestResult ToResult(CompletedRequest request) => new(request.Outcome, request.Bytes, request.Elapsed)
    {
        FirstByteAfter = request.FirstByteAfter,
        IsLate = request.Late,
        ChainId = request.ChainId,
        Number = request.Number,
        RulesMismatch = request.RulesMismatch,
        AwaitsVerification = request.AwaitsVerification,
    };

    private PeerStatus GetStatus() => new(_link, _core.Policy.Snapshot(Now, time.GetUtcNow()), GossipOnlyChains);

    private PeerReport BuildReport() =>
        GetStatus().ToReport(Key, Document, links.CountOpen(Key), _dispatcher.Work.GetRecent(Now)) with
        {
            Silo = silo.SiloName,
        };
}
