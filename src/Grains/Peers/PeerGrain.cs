using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Codec.Primitives;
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

/// <summary>The grain of one peer or other data source. The silo owns the sockets (<see cref="IPeerLinks"/>).</summary>
/// <remarks>
/// <code>
/// dialed   PeerConnection   if it has an address and no ban, once this activation has stored its epoch or found the
///                           store full; each tick retries
/// asked    PeerDispatcher   while it is connected, the epoch is held, and PeerPolicy grants a request for blocks
///                           or for a range; other requests need no grant
/// banned   PeerPolicy       by an operator, or for reported outcomes and proven misbehavior unless it is static or
///                           protected; a tick detects the expiry
/// stored   FlushAsync       immediately after a setup, a ban or an operator's action; a changed score within 5 s
/// moved    IPeerPlacement   to a silo with fewer peers, or to one that is connected if dials fail here, once its requests
///                           have ended and its score is stored
/// </code>
/// </remarks>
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

    /// <summary>Interval for persisting a changed score. A ban is persisted immediately.</summary>
    private static readonly TimeSpan FlushPeriod = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Maximum time that the grain stays active to observe the end of a ban. No ban is longer, and a longer operator block stays
    /// in effect without the grain.
    /// </summary>
    private static readonly TimeSpan KeepActiveMax = TimeSpan.FromHours(25);

    /// <summary>The response while the grain waits to move. After this reason, a range may send the same request again.</summary>
    private static readonly FetchBatchResult Moving = new(0, TimeSpan.FromMilliseconds(250), RefusalReason.InFlightFull);

    private readonly long _start = time.GetTimestamp();
    private readonly PeerConnection _connection = new();
    private readonly PenaltyEvidenceFinder _evidence = new(stores, log);
    private PeerPolicyOptions _options = null!;   // set on activation, once the state is loaded
    private PeerPolicy _policy = null!;
    private PeerStatusPublisher _publisher = null!;
    private PeerDispatcher _dispatcher = null!;
    private LinkState _link = new(false, "not connected yet", false, [], "");
    private IGrainTimer? _timer;
    private (Guid Sender, long Sequence) _lastBatch;
    private int _openSends;
    private bool _dirty;   // true if the document or the score has changed since the last write
    private TimeSpan _flushedAt;

    /// <summary>A new activation must write before it dials, so an unreliable store would keep the peer disconnected.</summary>
    protected override bool SurvivesLostResponses => true;

    private PeerKey Key => new(this.GetPrimaryKeyString());

    private TimeSpan Now => time.GetElapsedTime(_start);

    /// <summary>True for a configured data source or a node of the fleet. Only an operator bans such a peer.</summary>
    private bool IsStatic => Document.Configured || NodeSourceKey.Is(Key.Value);

    private bool IsMoving => placement.FindDestination(Key) is not null;

    private bool HasOpenRequests => _openSends > 0 || links.CountOpen(Key) > 0;

    private bool HasAddress => Document.Addresses.Count > 0;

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
        _dispatcher = new PeerDispatcher(Key, links, sender, Epoch);
        _options = CurrentOptions;
        _policy = new PeerPolicy(_options with { Configured = IsStatic }, Document.Policy, time.GetUtcNow(), Now);
        SyncChainRules();
        StartTimer();
        return ConnectAsync();
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        _connection.OnDeactivating();

        // An idle activation has no in-flight requests. Its link stays and reactivates the grain when the connection changes.
        if (reason.ReasonCode != DeactivationReasonCode.ActivationIdle) links.Release(Key, Epoch.Value);
        return _dirty ? TryAsync(FlushAsync()) : Task.CompletedTask;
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

        await FlushAsync();
        await ConnectAsync();
        Publish(force: true);
        return BuildReport();
    }

    public async Task<FetchBatchResult> Fetch(FetchBatch fetch)
    {
        // A gap of the fleet delays the move instead, because this peer may be its only source.
        if (IsMoving && !RangePriority.IsFleet(fetch.Priority)) return Moving;
        return await ConfirmEpochAsync()
            ? _dispatcher.Fetch(fetch, _link, _policy, Now) with { Silo = silo.SiloName }
            : PeerDispatcher.NotConnected;
    }

    public async Task<PeerResponse> Send(ulong chainId, PeerRequest request)
    {
        // A range sends its request again. Other callers may not, so their requests delay the move.
        if (IsMoving && request.Range is not null) return new PeerResponse(FetchOutcome.NotAsked, RetryAfter: Moving.RetryAfter);
        _openSends++;
        try
        {
            return await _dispatcher.SendAsync(chainId, request, _link, _policy, Now);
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

        TimeSpan now = Now;
        DateTimeOffset wall = time.GetUtcNow();
        PeerSanction worst = PeerSanction.None;
        int ceiling = _policy.InFlightCeiling;
        foreach (CompletedRequest request in batch.Items)
        {
            PeerSanction sanction = _policy.Report(ToResult(request), now, wall);
            if (sanction > worst) worst = sanction;
        }

        _dirty = true;
        if (_policy.InFlightCeiling != ceiling) Publish(force: false);
        await OnSanctionAsync(worst);
        await MoveIfDrainedAsync();
    }

    public Task ReportVerified(int blocks)
    {
        _dirty = true;
        _policy.CreditVerified(blocks, time.GetUtcNow());
        return Task.CompletedTask;
    }

    public Task ReportMisbehavior(ulong chainId)
    {
        _dirty = true;
        return OnSanctionAsync(_policy.Penalize(FetchOutcome.Malformed, Now, time.GetUtcNow(), chainId));
    }

    public async Task ReportHashMismatch(HashMismatchReport report)
    {
        _dirty = true;
        if (report.Rank >= TrustRank.Finalized)
        {
            Log.PeerSentWrongBlock(log, Key.Value, report.Sent.Number, report.Sent.Hash, report.Trusted);
            await OnSanctionAsync(
                _policy.Penalize(FetchOutcome.HashMismatch, Now, time.GetUtcNow(), report.ChainId, report.Sent.Number));
            return;
        }

        // A block that is not finalized may have been reorged out since the range started, and the peer may serve the new one.
        if (!await _evidence.IsFinalizedAsync(report.ChainId, report.Sent.Number)) return;
        _policy.DeferPenalty(report.ChainId, report.Sent);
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

    public Task<long> LinkChanged(LinkState link, long epoch)
    {
        // The link belongs to another activation: one that went idle, or one on a frozen silo. This activation's link will report
        // the same change.
        if (epoch != Epoch.Value) return Task.FromResult(Epoch.Value);
        bool sameHeaders = (_link.HeaderChains ?? []).AsSpan().SequenceEqual(link.HeaderChains ?? []);
        bool sameProblem = link.Problem == _link.Problem && link.Limit == _link.Limit;
        _link = _connection.IsBanned ? link.AsBanned() : link;
        _policy.SetMayGrantMore(link.MayGrantMore);
        _policy.SetServesRuns(link.HeaderChains is [_, ..]);
        _policy.SetLimit(link.Limit, Now);
        Publish(force: !sameHeaders || !sameProblem);
        return Task.FromResult(Epoch.Value);
    }

    public Task<PeerReport> Block(DateTimeOffset? until)
    {
        _policy.Block(until, time.GetUtcNow());
        return ApplyOperatorActionAsync(LedgerAction.Blocked);
    }

    public Task<PeerReport> Unblock()
    {
        _policy.Unblock(time.GetUtcNow());
        _publisher.RepeatUnban();
        if (_link.IsBanned)
            _link = _link with { Problem = HasAddress ? "" : "no address is known" };
        return ApplyOperatorActionAsync(LedgerAction.Unblocked);
    }

    public Task<PeerReport> Protect(bool on)
    {
        _policy.Protect(on, time.GetUtcNow());
        return ApplyOperatorActionAsync(on ? LedgerAction.Protected : LedgerAction.Unprotected);
    }

    public Task<PeerReport> GetReport() => Task.FromResult(BuildReport());

    /// <summary>Removes the peer, and deletes a discovered one's state unless it records a ban, a lie or protection.</summary>
    public async Task<bool> Forget()
    {
        if (IsStatic && !links.IsGone(Key)) return false;
        bool isUnstored = Document is { Policy: null, Chains: [] };
        bool isDeletable = (Document.Found || isUnstored) && !_connection.IsBanned
            && _policy.Persist() is { Bans: 0, Lies: 0, Protected: false };
        Document.Configured = false;
        Document.Addresses.Clear();
        Document.Chains.Clear();
        if (_connection.TryDisconnect())
        {
            // Together, these calls close the connection and stop dialing without leaving the peer blocked.
            links.Block(Key, time.GetUtcNow(), []);
            links.Unblock(Key);
            _link = _link with { Connected = false, Problem = "removed" };
        }

        // A public network supplies new peers endlessly, so only those with a penalty keep their state.
        if (isDeletable)
        {
            _dirty = false;
            DeactivateOnIdle();
            if (!isUnstored) await ClearAsync();
            return true;
        }

        await FlushAsync();
        if (NodeSourceKey.Is(Key.Value)) DeactivateOnIdle();   // its timer would keep it active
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

        if (Epoch.Value > 0 && !Epoch.IsHeld && !await ConfirmEpochAsync()) return;
        Epoch.Renew();
        if (_options != CurrentOptions) RenewPolicy();
        if (_connection.NeedsCheck(HasAddress)) await ConnectAsync();
        if (_evidence.IsDue(_policy.PendingPenalties, Now)) await ResolvePenaltiesAsync();
        Publish(force: _publisher.IsDue);
        if (_dirty && Now - _flushedAt >= FlushPeriod) await TryAsync(FlushAsync());
        await MoveIfDrainedAsync();
    }

    /// <summary>Leaving would cancel open requests, and the next activation has only what is stored.</summary>
    private async Task MoveIfDrainedAsync()
    {
        if (placement.FindDestination(Key) is not { } silo || HasOpenRequests) return;

        // Send interleaves, so a request may start during the write.
        if (!await TryAsync(FlushAsync()) || HasOpenRequests) return;
        GrainContext.Migrate(new Dictionary<string, object> { [IPlacementDirector.PlacementHintKey] = silo });
    }

    private void RenewPolicy()
    {
        _options = CurrentOptions;
        _policy = new PeerPolicy(_options with { Configured = IsStatic }, _policy.Persist(), time.GetUtcNow(), Now);
        _policy.SetMayGrantMore(_link.MayGrantMore);
        _policy.SetServesRuns(_link.HeaderChains is [_, ..]);
        _policy.SetLimit(_link.Limit, Now);
    }

    /// <summary>If a chain's rules have changed, clears the penalties incurred under the old rules, and their ban.</summary>
    private void SyncChainRules()
    {
        long pardons = _policy.Snapshot(Now, time.GetUtcNow()).Pardons;
        foreach (ulong chain in Document.Chains.Union(stores.ChainIds))
        {
            if (stores.RulesOf(chain) is { } rules) _dirty |= _policy.SetRules(chain, rules, time.GetUtcNow());
        }

        PeerSnapshot now = _policy.Snapshot(Now, time.GetUtcNow());
        if (now.Pardons == pardons) return;
        Log.RulesChanged(log, Key.Value);
        if (now.BannedUntil is not null || Document.BlockedAddresses.Count == 0) return;
        Document.BlockedAddresses = [];
        links.Unblock(Key);
    }

    private async Task ResolvePenaltiesAsync()
    {
        PeerSanction worst = PeerSanction.None;
        foreach ((ulong chainId, BlockId finalized) in await _evidence.FindAsync(_policy.PendingPenalties, Now))
        {
            PeerSanction sanction = _policy.ResolvePending(chainId, finalized, Now, time.GetUtcNow());
            if (sanction > worst) worst = sanction;
            _dirty = true;
        }

        await OnSanctionAsync(worst);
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

    private async Task<PeerReport> ApplyOperatorActionAsync(LedgerAction action)
    {
        Log.PeerOperatorAction(log, Key.Value, action.ToString());
        await ConnectAsync();
        await FlushAsync();
        Publish(force: true);
        return BuildReport();
    }

    private async Task OnSanctionAsync(PeerSanction sanction)
    {
        if (sanction == PeerSanction.None) return;
        bool banned = sanction == PeerSanction.Banned;
        if (banned)
        {
            Log.PeerBanned(log, Key.Value, BuildReport().BannedUntil);
            await ConnectAsync();
        }

        Publish(force: banned);
        if (banned) await TryAsync(FlushAsync());
    }

    /// <summary>Keeps the peer connected, or disconnected while it is banned or blocked. The timer detects the expiry.</summary>
    private async Task ConnectAsync()
    {
        DateTimeOffset wall = time.GetUtcNow();
        DateTimeOffset? until = _policy.Snapshot(Now, wall).BannedUntil;
        if (_connection.SetBan(until)) ApplyBan(until);
        if (until is { } end)
        {
            _link = _link.AsBanned();

            // A banned peer gets no requests, so nothing would reactivate its grain when the ban expires.
            TimeSpan left = end - wall;
            DelayDeactivation(left < KeepActiveMax ? left + PeerStatusPublisher.Interval : KeepActiveMax);
            return;
        }

        bool isFirst = Epoch.Value == 0;   // the first write triggers the dial
        if (HasAddress && await ConfirmEpochAsync() && !isFirst) Dial();
    }

    private void ApplyBan(DateTimeOffset? until)
    {
        if (until is not null)
        {
            IReadOnlyList<string> from =
                links.Block(Key, until == DateTimeOffset.MaxValue ? null : until, Document.BlockedAddresses);
            _dirty |= !from.SequenceEqual(Document.BlockedAddresses);
            Document.BlockedAddresses = [.. from];
        }
        else
        {
            links.Unblock(Key);
            Document.BlockedAddresses = [];
            _dirty = true;
        }
    }

    /// <summary>
    /// Call before this activation uses the link. If a later activation may have taken over, checks by writing the state.
    /// </summary>
    /// <returns>False if one has taken over, or if the check failed.</returns>
    private async Task<bool> ConfirmEpochAsync() => Epoch.IsHeld || await TryAsync(FlushAsync());

    private void Dial()
    {
        if (_connection.TryDial(HasAddress)) links.Connect(Key, Document.Addresses, Epoch.Value);
    }

    private static RequestResult ToResult(in CompletedRequest request) => new(request.Outcome, request.Bytes, request.Elapsed)
    {
        FirstByteAfter = request.FirstByteAfter,
        IsLate = request.Late,
        ChainId = request.ChainId,
        Number = request.Number,
        RulesMismatch = request.RulesMismatch,
        AwaitsVerification = request.AwaitsVerification,
    };

    private async Task FlushAsync()
    {
        _flushedAt = Now;
        Document.Policy = _policy.Persist();
        bool isFirst = Epoch.Value == 0;
        try
        {
            await WriteAsync();
        }
        catch (Exception e) when (isFirst && e.GetBaseException() is StoreFullException)
        {
            // Gossip needs only a connection. Requests wait until a later tick has stored the epoch.
            _dirty = true;
            if (!_connection.IsDialed) Dial();
            throw;
        }

        _dirty = false;
        if (isFirst) Dial();   // the link needs the new epoch before it reports anything
    }

    private void Publish(bool force)
    {
        ulong[] chains = _connection.IsBanned && Document.Chains.Count == 0 ? [.. stores.ChainIds] : [.. Document.Chains];
        _publisher.Publish(Key, Document, GetStatus(), chains, _policy.InFlightCeiling, force);
    }

    private PeerStatus GetStatus() => new(_link, _policy.Snapshot(Now, time.GetUtcNow()), GossipOnlyChains);

    private PeerReport BuildReport() =>
        GetStatus().ToReport(Key, Document, links.CountOpen(Key), _dispatcher.Work.GetRecent(Now)) with
        {
            Silo = silo.SiloName,
        };
}
