using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>A block's height and time.</summary>
internal readonly record struct TimedHead(ulong Number, DateTimeOffset Time);

/// <summary>A gateway's response to a sidecar.</summary>
/// <param name="Status">The node's health with fail-open; unknown if the gateway has no current status for it.</param>
/// <param name="IsKeptBehind">True if the node is held at a lagging head.</param>
/// <param name="ChainHead">The chain's latest block; null if it was not requested or is unavailable.</param>
/// <param name="BestHead">The highest head of the chain's replicas; null unless the gateway has compared all of them.</param>
internal sealed record GatewayObservation(
    ServingStatus Status, bool IsKeptBehind = false, TimedHead? ChainHead = null, TimedHead? BestHead = null)
{
    /// <summary>True if the gateway rejected the sidecar's token. Unlike an outage, that does not end by itself.</summary>
    public bool IsDenied { get; init; }

    /// <summary>Whether an operator has drained the node; null unless the gateway has just read the drains.</summary>
    public bool? IsDrained { get; init; }

    /// <summary>Time of the latest head with which the sidecar of an unreachable replica is ready; or null.</summary>
    public DateTimeOffset? ReadyHeadAt { get; init; }

    /// <summary>True if the status is unknown, and the gateway's last one was that the node's branch is excluded.</summary>
    public bool WasExcluded { get; init; }

    /// <summary>Returns the observation for a gateway that has only a last known status.</summary>
    public static GatewayObservation Outdated(ServingStatus last, bool isKeptBehind = false) =>
        new(ServingStatus.Unknown, isKeptBehind) { WasExcluded = last == ServingStatus.ExcludedBranch };

    /// <summary>Returns the most informative of several gateways' responses; null if there is none.</summary>
    public static GatewayObservation? Best(IEnumerable<GatewayObservation?> all)
    {
        GatewayObservation[] responses = [.. all.OfType<GatewayObservation>()];
        GatewayObservation? best = responses.MinBy(static o => (o.Status == ServingStatus.Unknown, !o.WasExcluded, o.IsDenied));

        // One report of a drain is enough, because the other instance of a pair may not have received the command yet.
        return best is null ? null : best with { IsDrained = responses.Max(static o => o.IsDrained) };
    }
}

/// <summary>Applies <see cref="ServingPolicy"/> to the head of a sidecar's client, with or without a gateway.</summary>
/// <param name="maxLag">Maximum age of the head in seconds; null for the policy's default.</param>
/// <param name="restored">The <see cref="State"/> before the sidecar's restart.</param>
internal sealed class SidecarReadiness(double? maxLag, SidecarState restored = default)
{
    /// <summary>How long a rolling restart outlasts its last report, so that one failed request does not end its drain.</summary>
    private static readonly TimeSpan ObstacleHold = TimeSpan.FromSeconds(10);

    /// <summary>A gateway's status is a few seconds old, so it reports fail-open only after the head exceeds the limit.</summary>
    private static readonly TimeSpan GatewayDelayMax = TimeSpan.FromSeconds(10);

    /// <summary>A starting or busy gateway briefly has no status for any node, which must not end a fleet's fail-open.</summary>
    private static readonly TimeSpan UnknownGracePeriod = TimeSpan.FromSeconds(10);

    private readonly ServingLimits _limits = new(maxLag);
    private readonly SidecarExclusion _exclusion = new(restored);
    private bool _isDrained = restored.IsDrained;
    private GatewayObservation? _gateway;
    private ServingStatus _reported;
    private TimeSpan _reportedAt;
    private TimeSpan? _unknownSince;
    private bool _isInGracePeriod;
    private bool _isKeptBehind;
    private TimedHead? _head;
    private bool _hasAdvanced;
    private ServingStatus _last = ServingStatus.Behind;

    public SidecarState State => new(_isDrained, _exclusion.IsHeld, _exclusion.Block);

    /// <summary>True while the head is too old, and only the chain's head can show whether the chain has halted.</summary>
    public bool NeedsChainHead { get; private set; }

    /// <summary>The height whose block the next call of <see cref="OnBranch"/> needs; or null.</summary>
    public ulong? BranchHeight => _exclusion.Block?.Number;

    /// <summary>Returns the height to report to the gateways; null unless the replica serves without failing open.</summary>
    public ulong? FindReadyHead(ServingStatus status) => status == ServingStatus.Serving ? _head?.Number : null;

    /// <inheritdoc cref="SidecarExclusion.OnBranch"/>
    public void OnBranch(BlockId head, BlockId? atBranchHeight) => _exclusion.OnBranch(head, atBranchHeight);

    /// <param name="gateway">Null if no gateway responded.</param>
    /// <param name="elapsed">Monotonic time.</param>
    public void OnGateway(GatewayObservation? gateway, TimeSpan elapsed)
    {
        _gateway = gateway;
        _exclusion.OnGateway(gateway);

        // A gateway that cannot read the drains reports the node's other status, which does not show that a drain has ended.
        _isDrained = gateway?.IsDrained ?? (_isDrained || gateway?.Status == ServingStatus.Drained);
        _unknownSince = gateway?.Status == ServingStatus.Unknown ? _unknownSince ?? elapsed : null;
        _isInGracePeriod = elapsed - _unknownSince < UnknownGracePeriod;
        if (gateway is { Status: not ServingStatus.Unknown })
        {
            _reported = gateway.Status;
            _reportedAt = elapsed;
            _isKeptBehind = gateway.IsKeptBehind;
        }
        else if (elapsed - _reportedAt >= ObstacleHold)
        {
            _reported = ServingStatus.Unknown;
        }
    }

    /// <summary>Returns the verdict for a client that has just reported its head.</summary>
    public ServingVerdict OnHead(TimedHead head, DateTimeOffset now)
    {
        // A client that has lost blocks in a restart does not keep its verdict.
        if (head.Number < _head?.Number) _last = ServingStatus.Behind;
        if (head.Number != _head?.Number) _hasAdvanced = head.Number > _head?.Number;
        _head = head;
        ServingStatus? decided = Decide(head, now);
        _last = decided ?? _last;
        string reason = decided is null
            ? "No gateway reports the node's status, so its readiness is unchanged."
            : ServingPolicy.Verdict(_last).Reason;
        if (_gateway is { IsDenied: true }) reason += " The gateway rejects the sidecar's token, so no drain begins or ends.";
        return new ServingVerdict(_last, reason);
    }

    /// <summary>Returns the verdict for a client that rate-limits the sidecar. Removing it would overload the others.</summary>
    public ServingVerdict OnRateLimited()
    {
        if (_isDrained) return ServingPolicy.Verdict(ServingStatus.Drained);
        if (_exclusion.IsExcluded) return ServingPolicy.Verdict(ServingStatus.ExcludedBranch);
        return ServingPolicy.Verdict(_reported == ServingStatus.Unknown ? _last : _reported);
    }

    /// <returns>Null if the observations allow no new verdict.</returns>
    private ServingStatus? Decide(TimedHead head, DateTimeOffset now)
    {
        NeedsChainHead = false;
        ReplicaObservation replica = Observe(head, now) with
        {
            IsDrained = _isDrained,
            IsRestarting = _reported == ServingStatus.Restarting,
            IsOnExcludedBranch = _exclusion.IsExcluded,
        };
        ServingStatus local = ServingPolicy.Evaluate(replica, _limits).Status;
        if (local == ServingStatus.Serving && _gateway is null && !_hasAdvanced) return null;
        if (local != ServingStatus.Behind || HasReadyRival(head)) return local;

        // Only a gateway knows the other replicas, and the head at which this one is held. While it starts or stops, it may
        // miss the better replicas, so its fail-open returns a replica to service only after a complete comparison.
        switch (_gateway?.Status)
        {
            case null:
            case ServingStatus.Unknown when _isKeptBehind || (_isInGracePeriod && ServingPolicy.Passes(_last)):
                return null;
            case ServingStatus.Unknown when _gateway.IsDenied:
                return local;
            case ServingStatus.Behind:
            case ServingStatus.FailOpen when _gateway.BestHead is not null || ServingPolicy.Passes(_last):
            case ServingStatus.Serving
                when _isKeptBehind || ServingPolicy.Evaluate(Observe(head, now - GatewayDelayMax), _limits).Passes:
                return _gateway.Status;
        }

        // If OpSync reaches no Engine API, all replicas fall behind the chain, and the best ones must stay ready.
        NeedsChainHead = _gateway.BestHead is null;
        if ((_gateway.BestHead ?? _gateway.ChainHead) is not { } best || best.Number < head.Number) return null;
        return ServingPolicy.Decide(replica, [Observe(best, now)], _limits, failsOpen: true).Status;
    }

    /// <summary>A gateway's fail-open disregards a replica that it cannot reach, although its sidecar passes it.</summary>
    private bool HasReadyRival(TimedHead head) =>
        !_isKeptBehind && (_gateway?.ReadyHeadAt - head.Time)?.TotalSeconds > (maxLag ?? ServingPolicy.LateSecondsMax);

    private static ReplicaObservation Observe(TimedHead head, DateTimeOffset now)
    {
        double age = Math.Max(0, (now - head.Time).TotalSeconds);
        return new ReplicaObservation { Head = new ReplicaHead(head.Number, age, age, Behind: null) };
    }
}
