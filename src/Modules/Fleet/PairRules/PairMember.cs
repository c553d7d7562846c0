using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;

namespace OpSync.Modules.Fleet.PairRules;

/// <summary>Applies <see cref="PairOwnership"/> to one client: only the owner runs its <see cref="DriverFailover"/>.</summary>
/// <remarks>
/// An instance starts as the owner in term 0, which loses to any claim. It learns the other's state while it watches the client,
/// as every starting driver does. The standby copies what the owner knows of the op-node, and continues from there after a claim.
/// </remarks>
internal sealed class PairMember(EngineDriverOptions options, DriverFailover failover)
{
    /// <summary>An instance learns within this time that the other began to drive at the same moment.</summary>
    private static readonly TimeSpan ReportDelay = TimeSpan.FromSeconds(3);

    /// <summary>Maximum wait for the previous owner's last call. Tags must reach the client within 30 s.</summary>
    private static readonly TimeSpan LastCallTimeout = TimeSpan.FromSeconds(20);

    private readonly ClientNeedTracker _need = new(options.BlockTime);
    private OtherInstance _other;
    private ClientSituation? _client;
    private long _term;
    private long? _acknowledgedTerm;
    private Instant? _drivingSince;
    private bool _isOpNodeIdentified = options.WasOpNodeIdentified;
    private bool _mayHaveOpNode;
    private (ClientDriver Driver, Failover? OpenFailover) _copy;   // the owner's state, while this instance is the standby
    private Failover? _pendingTakeover;                            // reported only once it has advanced the client
    private Failover? _takeover;

    public bool IsOwner { get; private set; } = true;

    /// <summary>The state to send to the other instance.</summary>
    public OwnershipState State => new()
    {
        Term = _term,
        IsOwner = IsOwner,
        Driver = IsOwner ? FindDriver() : _copy.Driver,
        OpenFailover = IsOwner ? failover.Open : _copy.OpenFailover,
        ReachesClient = _client is not null,
        Supply = _client?.Supply ?? BlockSupply.None,
        Safe = _client?.Safe ?? 0,
    };

    /// <summary>The latest failover from the op-node or the other instance. Only one instance reports an open one.</summary>
    public Failover? LatestFailover
    {
        get
        {
            Failover? open = IsOwner || _other.State?.OpenFailover is null ? State.OpenFailover : null;
            return open ?? (_takeover is null || failover.Latest?.At > _takeover.At ? failover.Latest : _takeover);
        }
    }

    /// <summary>True if the next poll can cause a claim from a silent owner, so that it should come soon.</summary>
    public bool IsClaimImminent =>
        !IsOwner && _other.State is null && _copy.Driver == ClientDriver.Owner && _client?.Supply > BlockSupply.None;

    /// <summary>True if the other instance has accepted this term, and so has no write in flight and begins none.</summary>
    private bool IsAcknowledged =>
        IsOwner && _other is { ReceivesHeartbeats: true, State: { IsOwner: false } standby } && standby.Term == _term;

    /// <summary>True while a write of the other instance may still arrive, after this one has begun to drive.</summary>
    public bool MayShareClient(Instant now) =>
        !IsAcknowledged && now - (_drivingSince ?? now) < (_other.MayBeDriving ? LastCallTimeout : ReportDelay);

    /// <summary>Decides who owns the client. It must precede each step.</summary>
    /// <param name="client">Null if the client is unreachable.</param>
    /// <returns>True if the other instance may have changed the client's heads, so that a poll must come next.</returns>
    public bool Update(OtherInstance other, ClientSituation? client, Instant now)
    {
        bool wasOwner = IsOwner;
        bool wasAcknowledged = IsAcknowledged;
        bool wasOtherDriving = _other.State is { IsDriving: true };
        RestartNeedIfOwnerImproved(other.State);
        _other = other;
        _client = client;
        IdentifyOpNode();

        ClientNeed need = _need.Measure(IsOwner ? null : client, now);
        Apply(PairOwnership.Decide(State, other, need), now);

        _drivingSince = failover.IsActive ? _drivingSince ?? now : null;
        if (IsOwner && client is { Lag: 0 }) _need.OnAtTip();
        if (failover.IsActive && client is not null) _need.OnDriving(now);
        if (!failover.IsActive) EndTakeover(now);
        failover.IsContested = !IsAcknowledged;

        // The previous owner's last write is no evidence of an op-node.
        if (wasOtherDriving && now - _drivingSince < LastCallTimeout) failover.IgnoreChanges();
        if (!IsAcknowledged) return IsOwner && (!wasOwner || wasAcknowledged);

        // An instance that acknowledges the same term again has claimed nothing meanwhile.
        bool isNewTerm = _acknowledgedTerm != _term;
        _acknowledgedTerm = _term;
        return isNewTerm;
    }

    /// <summary>Records that the client has accepted a new head from this instance.</summary>
    public void OnHeadAccepted()
    {
        _takeover = _pendingTakeover ?? _takeover;
        _pendingTakeover = null;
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
        if (hasBegun || hasReconnected) _need.Restart();
        else if (owner.Supply > previous.Supply) _need.RestartStall();
    }

    /// <summary>Another driver is the op-node if the other instance states that it does not drive.</summary>
    private void IdentifyOpNode()
    {
        if (_isOpNodeIdentified && failover.Open is { IsFromPair: null } begun) failover.Adopt(begun with { IsFromPair = false });
        _isOpNodeIdentified = failover.IsStandby && (_isOpNodeIdentified || _other.State is { IsDriving: false });
        _mayHaveOpNode |= State is { Driver: ClientDriver.OpNode } or { OpenFailover: not null };
    }

    private void Apply(OwnershipDecision decision, Instant now)
    {
        OwnershipState other = _other.State.GetValueOrDefault();
        bool isOwnedByOther = PairOwnership.IsOwnedBy(other, _term);
        if (decision == OwnershipDecision.Standby && IsOwner) Yield();
        if (!IsOwner && (isOwnedByOther || other.Driver == ClientDriver.Unidentified)) CopyFrom(other);

        _term = Math.Max(_term, other.Term);
        if (decision == OwnershipDecision.Standby) return;
        if (decision == OwnershipDecision.Claim) _term++;
        if (!IsOwner && other.IsDriving) _need.OnClaimed();

        // A slow client or a later source also causes a claim, but is no failure of the owner.
        if (!IsOwner) TakeOver(hasOwnerFailed: _other.State is null || (isOwnedByOther && !other.ReachesClient), now);
        if (!other.IsOwner) LearnFromStandby(other, isNewTerm: decision == OwnershipDecision.Claim, now);
    }

    private void Yield()
    {
        // A failover from an unidentified driver may have been one from the instance that now takes over.
        _copy = (FindDriver(), failover.Open is { IsFromPair: false } open ? open : null);
        IsOwner = false;
        failover.Suspend();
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
        if (_copy.OpenFailover is { } open) failover.Adopt(open);
        Resume(_copy.Driver, now);
    }

    /// <summary>Restores what an owner has lost in a restart, or never knew.</summary>
    private void LearnFromStandby(OwnershipState standby, bool isNewTerm, Instant now)
    {
        bool knowsDriver = standby.Driver == ClientDriver.OpNode || (standby.Driver == ClientDriver.Owner && isNewTerm);
        if (knowsDriver && FindDriver() == ClientDriver.Unknown) Resume(standby.Driver, now);

        bool lacksFailover = failover.IsActive && failover.Open is null && !options.IsSoleDriver;
        if (lacksFailover && standby.OpenFailover is { } open) failover.Adopt(open);
    }

    private void Resume(ClientDriver driver, Instant now)
    {
        _isOpNodeIdentified = driver == ClientDriver.OpNode;
        failover.Resume(wasActive: driver == ClientDriver.Owner, wasStandby: _isOpNodeIdentified, now);
        if (_mayHaveOpNode) failover.ExpectOtherDriver();
    }

    private void EndTakeover(Instant now)
    {
        _pendingTakeover = null;
        if (_takeover is not { FailbackAt: null } open) return;
        _takeover = open with { FailbackAt = now, FailbackBlock = _client?.Heads.Unsafe.Number ?? open.Block };
    }
}
