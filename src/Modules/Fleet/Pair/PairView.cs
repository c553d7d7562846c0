using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>The silo's in-memory view of the HA pair: the other instance's nodes, and the stop of either instance.</summary>
internal sealed class PairView(TimeProvider time)
{
    private static readonly TimeSpan ResponseTtl = TimeSpan.FromSeconds(5);

    /// <summary>A stopping instance may still respond for this long, which does not mean that it has returned.</summary>
    private static readonly TimeSpan ShutdownTime = TimeSpan.FromSeconds(2);

    /// <summary>Time for a started instance to discover its nodes and exchange the first sync messages.</summary>
    private static readonly TimeSpan ConnectTime = TimeSpan.FromSeconds(15);

    /// <summary>A restarted instance sends heartbeats up to this long before its gateway responds.</summary>
    private static readonly TimeSpan StartupTime = TimeSpan.FromSeconds(60);

    /// <summary>A process ends within this time of its announcement, so a later message is from a new one.</summary>
    private static readonly TimeSpan ExitTime = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private volatile Task _suspension = Task.CompletedTask;
    private Dictionary<string, NodeReport>? _nodes;
    private long _requestedAt;
    private long? _polledAt;
    private long? _stoppedAt;
    private long? _restartedAt;
    private long? _messagedAt;   // the first message after the stop
    private long? _failingSince;
    private long? _resumeSentAt;
    private long _connectedAt;
    private bool _isSecond;
    private bool _wasUnreachable;

    /// <summary>Incomplete while this instance must not call its nodes, because it is handing them over.</summary>
    public Task Suspension { get => _suspension; set => _suspension = value; }

    public PairSnapshot GetSnapshot()
    {
        lock (_lock)
        {
            TimeSpan? resumePendingFor = _resumeSentAt is { } sentAt ? time.GetElapsedTime(sentAt) : null;
            if (_stoppedAt is { } stoppedAt)
            {
                return new PairSnapshot(null, time.GetElapsedTime(_requestedAt), StoppedFor: time.GetElapsedTime(stoppedAt))
                {
                    NodesAtStop = _nodes,
                    WasUnreachable = _wasUnreachable,
                    ResumePendingFor = resumePendingFor,
                };
            }

            if (_polledAt is not { } polledAt) return new PairSnapshot(null, IsConnecting: true);
            if (_nodes is null || time.GetElapsedTime(polledAt) > ResponseTtl) return new PairSnapshot(null);
            return new PairSnapshot(
                _nodes, time.GetElapsedTime(_requestedAt), IsConnecting: time.GetElapsedTime(_connectedAt) < ConnectTime)
            {
                IsSecond = _isSecond,
                ResumePendingFor = resumePendingFor,
            };
        }
    }

    /// <param name="nodes">Null if the poll failed.</param>
    /// <param name="requestedAt">Timestamp of the start of the poll.</param>
    public void OnPolled(NodeReport[]? nodes, long requestedAt)
    {
        Dictionary<string, NodeReport>? byName = nodes?.DistinctBy(static n => n.Name).ToDictionary(static n => n.Name);
        lock (_lock)
        {
            bool mustRespond = (_restartedAt ?? _messagedAt) is { } restartedAt
                && time.GetElapsedTime(restartedAt) >= StartupTime;
            bool isAbsent = nodes is null && !mustRespond;
            if (_stoppedAt is { } at && (isAbsent || time.GetElapsedTime(at, requestedAt) < ShutdownTime)) return;
            if (_nodes is null || _stoppedAt is not null) _connectedAt = time.GetTimestamp();
            _nodes = byName;
            _failingSince = nodes is null ? _failingSince ?? requestedAt : null;
            _requestedAt = requestedAt;
            _polledAt = time.GetTimestamp();
            _stoppedAt = null;
        }
    }

    /// <inheritdoc cref="PairSnapshot.IsSecond"/>
    public void SetIsSecond(bool isSecond)
    {
        lock (_lock) _isSecond = isSecond;
    }

    /// <summary>Records that a resume was sent, or that none is unacknowledged.</summary>
    public void SetResumePending(bool isPending)
    {
        lock (_lock) _resumeSentAt = isPending ? _resumeSentAt ?? time.GetTimestamp() : null;
    }

    public void OnOtherStopping()
    {
        lock (_lock)
        {
            _wasUnreachable = _failingSince is { } since && time.GetElapsedTime(since) >= ResponseTtl;
            _stoppedAt = time.GetTimestamp();
            _restartedAt = null;
            _messagedAt = null;
        }
    }

    /// <summary>Records a request from the other instance. Without heartbeats, only that shows its restart.</summary>
    public void OnMessage()
    {
        lock (_lock)
        {
            if (_stoppedAt is { } at && time.GetElapsedTime(at) > ExitTime) _messagedAt ??= time.GetTimestamp();
        }
    }

    /// <summary>Records whether the other instance runs again. Its stop then soon ceases to explain failed polls.</summary>
    public void SetOtherRestarted(bool hasRestarted)
    {
        lock (_lock) _restartedAt = hasRestarted ? _restartedAt ?? time.GetTimestamp() : null;
    }
}
