using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;

namespace OpSync.Modules.Fleet.PairRules;

/// <summary>Applies <see cref="PairOwnership"/> to one client: only the owner runs its <see cref="DriverFailover"/>.</summary>
/// <remarks>
/// An instance starts as the owner in term 0, which loses to any claim. It learns the other's state while it watches the client,
/// as every starting driver does. The standby copies what the owner knows of the op-node, and continues from there after a claim.
/// This class only reads the failover's state, which changes when the caller applies the result of an update.
/// </remarks>
internal sealed class PairMember(EngineDriverOptions options, DriverFailover failover, ClientSurvey survey) : IClientOwnership
{
    /// <summary>Poll interval of a standby whose next poll can cause a claim.</summary>
    private static readonly TimeSpan ClaimPollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>An instance learns within this time that the other began to drive at the same moment.</summary>
    private static readonly TimeSpan ReportDelay = TimeSpan.FromSeconds(3);

    /// <summary>Maximum wait for the previous owner's last call. Tags must reach the client within 30 s.</summary>
    private static readonly TimeSpan LastCallTimeout = TimeSpan.FromSeconds(20);

    private readonly ClientNeedTracker _need = new(options.BlockTime);
    private OtherInstance _received;
    private OtherInstance _other;   // as of the last update
    private ClientSituation? _client;
    private long _term;
    private long? _acknowledgedTerm;
    private Instant? _drivingSince;
    private bool _isOpNodeIdentified = options.WasOpNodeIdentified;
    private bool _mayHaveOpNode;
    private (ClientDriver Driver, Failover? OpenFailover) _copy;   // the owner's state, while this instance is the standby
    private Failover? _pendingTakeover;                            // reported only once it has advanced the client
    private Failover? _takeover;

    public bool IsShared => true;

    public bool IsOwner { get; private set; } = true;

    public ClientDriver Driver => IsOwner ? FindDriver() : _copy.Driver;

    public Failover? OpenFailover => IsOwner ? failover.Open : _copy.OpenFailover;

    public string? StandbyText => Driver switch
    {
        ClientDriver.Owner =>
            "The other instance of the HA pair drives this client. This instance takes over if its head stalls.",
        ClientDriver.OpNode => "The client's own op-node drives it. OpSync takes over if its head stalls.",
        _ => null,
    };

    /// <summary>The state to send to the other instance.</summary>
    public OwnershipState State => new()
    {
        Term = _term,
        IsOwner = IsOwner,
        Driver = Driver,
        OpenFailover = OpenFailover,
        ReachesClient = _client is not null,
        Supply = _client?.Supply ?? BlockSupply.None,
        Safe = _client?.Safe ?? 0,
    };

    /// <summary>The latest failover from the op-node or the other instance. Only one instance reports an open one.</summary>
    public Failover? LatestFailover
    {
        get
        {
            Failover? open = IsOwner || _other.State?.OpenFailover is null ? OpenFailover : null;
            return open ?? (_takeover is null || failover.Latest?.At > _takeover.At ? failover.Latest : _takeover);
        }
    }

    /// <summary>Shorter while the next poll can cause a claim from a silent owner.</summary>
    public TimeSpan PollInterval =>
        !IsOwner && _other.State is null && _copy.Driver == ClientDriver.Owner && _client?.Supply > BlockSupply.None
            ? ClaimPollInterval
            : failover.PollInterval;

    /// <summary>True if the other instance has accepted this term, and so has no write in flight and begins none.</summary>
    private bool IsAcknowledged =>
        IsOwner && _other is { ReceivesHeartbeats: true, State: { IsOwner: false } standby } && standby.Term == _term;

    public bool MayShareClient(Instant now) =>
        !IsAcknowledged && now - (_drivingSince ?? now) < (_other.MayBeDriving ? LastCallTimeout : ReportDelay);

    /// <summary>Records the other instance's state for the next update.</summary>
    public void Receive(OtherInstance other) => _received = other;

    public OwnershipChange Update(BlockId? head, NodeSyncTarget? target, BlockId? rejected, Instant now)
    {
        bool wasOwner = IsOwner;
        bool wasAcknowledged = IsAcknowledged;
        bool wasOtherDriving = _other.State is { IsDriving: true };
        RestartNeedIfOwnerImproved(_received.State);
        _other = _received;
        _client = head is { } known ? survey.Describe(known, target, rejected) : null;
        OwnershipChange change = new() { IdentifiedFailover = IdentifyOpNode() };

        ClientNeed need = _need.Measure(IsOwner ? null : _client, now);
        change = Follow(PairOwnership.Decide(State, _other, need), change, now);

        ClientDriver? resumedFrom = change.LearnedDriver ?? change.Takeover?.Driver;
        bool isActive = resumedFrom is null ? IsOwner && failover.IsActive : resumedFrom == ClientDriver.Owner;
        if (resumedFrom is not null) _isOpNodeIdentified = resumedFrom == ClientDriver.OpNode;
        _drivingSince = isActive ? _drivingSince ?? now : null;
        if (IsOwner && _client is { Lag: 0 }) _need.OnAtTip();
        if (isActive && _client is not null) _need.OnDriving(now);
        if (!isActive) EndTakeover(now);
        return change with
        {
            MayHaveOpNode = _mayHaveOpNode,
            IsContested = !IsAcknowledged,
            MayGetLateWrite = wasOtherDriving && now - _drivingSince < LastCallTimeout,
            NeedsPoll = RecordAcknowledgment(wasOwner, wasAcknowledged),
        };
    }

    public void OnStep(NodeStep step, Instant now) => survey.OnStep(step, now);

    public void OnResult(NodeStepResult result) => survey.OnResult(result);

    public void OnHeadAccepted()
    {
        _takeover = _pendingTakeover ?? _takeover;
        _pendingTakeover = null;
    }

    /// <returns>True if the other instance may have changed the client's heads.</returns>
    private bool RecordAcknowledgment(bool wasOwner, bool wasAcknowledged)
    {
        if (!IsAcknowledged) return IsOwner && (!wasOwner || wasAcknowledged);

        // An instance that acknowledges the same term again has claimed nothing meanwhile.
        bool isNewTerm = _acknowledgedTerm != _term;
        _acknowledgedTerm = _term;
        return isNewTerm;
    }

    private ClientDriver FindDriver()
    {
        if (failover.IsActive) return ClientDriver.Owner;
        if (!failover.IsStandby) return ClientDriver.Unknown;
        return _isOpNodeIdentified ? ClientDriver.OpNode : ClientDriver.Unidentified;
    }

    private void RestartNeedIfOwnerImproved(OwnershipState? current)
    {
        if (current is not { } owner || _other.State is not { } previous) return;

        bool hasBegun = owner.IsDriving && !previous.IsDriving;
        bool hasReconnected = owner.ReachesClient && !previous.ReachesClient;
        bool hasBackfilled = previous.Supply == BlockSupply.AfterBackfill && owner.Supply == BlockSupply.NextBlock;
        if (hasBegun || hasReconnected || hasBackfilled) _need.Restart();
        else if (owner.Supply > previous.Supply) _need.RestartStall();
    }

    /// <summary>Another driver is the op-node if the other instance states that it does not drive.</summary>
    /// <returns>The open failover, if it has just proven to be one from the op-node.</returns>
    private Failover? IdentifyOpNode()
    {
        Failover? begun = _isOpNodeIdentified && failover.Open is { IsFromPair: null } open ? open : null;
        _isOpNodeIdentified = failover.IsStandby && (_isOpNodeIdentified || _other.State is { IsDriving: false });
        _mayHaveOpNode |= State is { Driver: ClientDriver.OpNode } or { OpenFailover: not null };
        return begun is null ? null : begun with { IsFromPair = false };
    }

    private OwnershipChange Follow(OwnershipDecision decision, OwnershipChange change, Instant now)
    {
        OwnershipState other = _other.State.GetValueOrDefault();
        bool isOwnedByOther = PairOwnership.IsOwnedBy(other, _term);
        bool yields = decision == OwnershipDecision.Standby && IsOwner;
        if (yields) Yield(change.IdentifiedFailover ?? failover.Open);
        if (!IsOwner && (isOwnedByOther || other.Driver == ClientDriver.Unidentified)) CopyFrom(other);

        _term = Math.Max(_term, other.Term);
        if (decision == OwnershipDecision.Standby) return change with { HasYielded = yields };
        if (decision == OwnershipDecision.Claim) _term++;
        if (!IsOwner)
        {
            if (other.IsDriving) _need.OnClaimed();

            // A slow client or a later source also causes a claim, but is no failure of the owner.
            TakeOver(hasOwnerFailed: _other.State is null || (isOwnedByOther && !other.ReachesClient), now);
            change = change with { Takeover = _copy };
        }

        return other.IsOwner ? change : LearnFromStandby(other, isNewTerm: decision == OwnershipDecision.Claim, change);
    }

    private void Yield(Failover? open)
    {
        // A failover from an unidentified driver may have been one from the instance that now takes over.
        _copy = (FindDriver(), open is { IsFromPair: false } ? open : null);
        IsOwner = false;
    }

    private void CopyFrom(OwnershipState owner)
    {
        bool hasOtherDriver = owner.Driver is ClientDriver.OpNode or ClientDriver.Unidentified;
        _copy.OpenFailover = hasOtherDriver || options.IsSoleDriver ? null : owner.OpenFailover ?? _copy.OpenFailover;

        // An owner that has just started must still learn of the op-node, or it would not report its failure.
        if (owner.Driver != ClientDriver.Unknown || _copy.Driver != ClientDriver.OpNode) _copy.Driver = owner.Driver;
    }

    private void TakeOver(bool hasOwnerFailed, Instant now)
    {
        if (hasOwnerFailed && _need.WasFollowing && _copy is (ClientDriver.Owner, null))
        {
            ulong stalledAt = _client!.Value.Heads.Unsafe.Number;
            _pendingTakeover = new Failover((LatestFailover?.Count ?? 0) + 1, now, stalledAt) { IsFromPair = true };
        }

        IsOwner = true;
    }

    /// <summary>Restores what an owner has lost in a restart, or never knew.</summary>
    private OwnershipChange LearnFromStandby(OwnershipState standby, bool isNewTerm, OwnershipChange change)
    {
        bool knowsDriver = standby.Driver == ClientDriver.OpNode || (standby.Driver == ClientDriver.Owner && isNewTerm);
        bool lacksDriver = change.Takeover is { } previous
            ? previous.Driver is not (ClientDriver.Owner or ClientDriver.OpNode)
            : FindDriver() == ClientDriver.Unknown;
        ClientDriver? learned = knowsDriver && lacksDriver ? standby.Driver : null;
        return change with { LearnedDriver = learned, StandbyFailover = standby.OpenFailover };
    }

    private void EndTakeover(Instant now)
    {
        _pendingTakeover = null;
        if (_takeover is not { FailbackAt: null } open) return;
        _takeover = open with { FailbackAt = now, FailbackBlock = _client?.Heads.Unsafe.Number ?? open.Block };
    }
}
