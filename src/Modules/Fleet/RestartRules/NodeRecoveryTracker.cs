namespace OpSync.Modules.Fleet.RestartRules;

/// <summary>Times one stage of a node in a rolling restart, and decides when the node is as it was before its script.</summary>
internal sealed class NodeRecoveryTracker(Instant start)
{
    /// <summary>If the chain has no new block for this long, a driver cannot show that it works.</summary>
    private static readonly TimeSpan HaltedAfter = TimeSpan.FromSeconds(10);

    /// <summary>For this long, a node's report may still show its port and head from before the script.</summary>
    private static readonly TimeSpan ReportAgeMax = TimeSpan.FromSeconds(3);

    private ulong _leastBehind = ulong.MaxValue;
    private bool _wasBehind;
    private int? _restarts;
    private int _interruptions;
    private Instant? _readySince;
    private ulong? _firstHead;
    private bool _isConfirmed;

    public Instant Since { get; } = start;

    /// <summary>When the node's lag last reached a new minimum.</summary>
    public Instant ProgressAt { get; private set; } = start;

    public RecoveryObstacle Obstacle { get; private set; }

    public bool HasRecovered(TimeSpan minReady, Instant now) => _isConfirmed && now - _readySince >= minReady;

    /// <param name="node">Null if it was removed. It is not awaited: its replacement counts among the others.</param>
    public void Update(RollingRestartNode before, FleetNode? node, Instant now)
    {
        if (node is null)
        {
            _readySince ??= now;
            _isConfirmed = true;
            return;
        }

        RecoveryObstacle missing = FindMissing(before, node);
        bool isReady = node.IsAtTarget && missing == RecoveryObstacle.None;
        if (_readySince is not null && node.Restarts > _restarts) _interruptions++;
        if (!isReady || node.Restarts > _restarts) _readySince = null;
        if (isReady) _readySince ??= now;
        _restarts = node.Restarts;

        // The first interruption may be the planned restart, if the script did not wait for it.
        Obstacle = _interruptions > 1 ? RecoveryObstacle.Restarts : missing;
        _isConfirmed = before.HadOwnDriver ? IsAdvancing(node, now) : !before.HadRpc || now - _readySince >= ReportAgeMax;
        RecordProgress(node, now);
    }

    private static RecoveryObstacle FindMissing(RollingRestartNode before, FleetNode node)
    {
        if (before.HadRpc && node.IsRpcResponding == false) return RecoveryObstacle.RpcPort;
        bool lacksDriver = before.HadOwnDriver && node is { IsAtTarget: true, HasOwnDriver: false };
        return lacksDriver ? RecoveryObstacle.Driver : RecoveryObstacle.None;
    }

    /// <summary>OpSync stays on standby for a while after a driver has died, so only a new block proves that it works.</summary>
    private bool IsAdvancing(FleetNode node, Instant now)
    {
        _firstHead = now - _readySince >= ReportAgeMax ? _firstHead ?? node.Head?.Number : null;
        return node.Head?.Number > _firstHead || (node.Behind == 0 && now - _readySince >= HaltedAfter);
    }

    private void RecordProgress(FleetNode node, Instant now)
    {
        // The first polls may still show the node's position from before its restart.
        if (!node.IsAtTarget && !_wasBehind)
        {
            _wasBehind = true;
            _leastBehind = ulong.MaxValue;
        }

        if (node.Behind is not { } behind || behind >= _leastBehind) return;
        _leastBehind = behind;
        ProgressAt = now;
    }
}
