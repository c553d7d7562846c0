using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Fleet.PairRules;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Builds this instance's heartbeats from the states of its clients, and keeps the other instance's latest.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class PairHeartbeats(TimeProvider time, BackgroundScheduler scheduler)
{
    /// <summary>Both instances send, and each response is a heartbeat too, so each receives four per second.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    /// <summary>An instance is silent after this long. Its acknowledgments expire no later than it may claim a client.</summary>
    public static readonly TimeSpan Ttl = TimeSpan.FromSeconds(2);

    /// <summary>The same if it refuses connections. Behind a firewall, its own requests still arrive within this time.</summary>
    private static readonly TimeSpan RefusedTtl = Period * 1.5;

    private readonly Lock _lock = new();
    private readonly long _startedAt = time.GetTimestamp();
    private readonly AsyncSignal _ownChanged = new(scheduler.NewSignal);
    private readonly AsyncSignal _otherChanged = new(scheduler.NewSignal);
    private readonly Dictionary<string, (PairClientState State, TimeSpan? CallStartedAt)> _own = [];
    private readonly HashSet<string> _claimedDuringCall = [];
    private Dictionary<string, PairClientState> _others = [];
    private PairHeartbeat? _received;
    private TimeSpan _receivedAt;
    private long _sentAt;
    private string? _stoppedRun;
    private bool _isRefused;

    /// <summary>Identifies this process, and breaks a tie between two claims.</summary>
    public string RunId { get; set; } = $"{Guid.NewGuid():N}";

    /// <summary>Completes when this instance next changes its role for a client.</summary>
    public Task OwnChanged => _ownChanged.Next;

    /// <summary>Completes when the other instance next changes its role for a client, stops, or refuses a connection.</summary>
    public Task OtherChanged => _otherChanged.Next;

    /// <summary>True if the other instance is known to support heartbeats.</summary>
    public bool HasReceived => Volatile.Read(ref _received) is not null;

    /// <summary>True if the other instance's host has refused the last heartbeat.</summary>
    public bool IsRefused => Volatile.Read(ref _isRefused);

    /// <summary>True if a new run of the other instance has followed its last graceful stop.</summary>
    public bool HasOtherRestarted
    {
        get
        {
            lock (_lock) return _stoppedRun is not null && _received is { } last && last.Run != _stoppedRun;
        }
    }

    private TimeSpan Uptime => time.GetElapsedTime(_startedAt);

    /// <param name="isCalling">True if a call to the client begins now.</param>
    public void Publish(PairClientState state, bool isCalling)
    {
        lock (_lock)
        {
            bool hasChanged = !HaveSameRole(state, _own.GetValueOrDefault(state.Name).State);
            _own[state.Name] = (state, isCalling ? Uptime : null);
            _claimedDuringCall.Remove(state.Name);
            if (hasChanged) _ownChanged.Pulse();
        }
    }

    /// <summary>Records that this instance makes no further write to a client.</summary>
    public void Release(string name)
    {
        lock (_lock)
        {
            _claimedDuringCall.Remove(name);
            if (_own.Remove(name)) _ownChanged.Pulse();
        }
    }

    /// <summary>True if the other instance has claimed a client since this one began its pending call.</summary>
    public bool WasClaimedDuringCall(string name)
    {
        lock (_lock) return _claimedDuringCall.Contains(name);
    }

    public PairHeartbeat Build()
    {
        lock (_lock)
        {
            TimeSpan now = Uptime;
            _sentAt = Math.Max(_sentAt + 1, (long)now.TotalMicroseconds);
            return new PairHeartbeat
            {
                Run = RunId,
                SentAt = _sentAt,
                EchoRun = _received?.Run,
                EchoSentAt = _received?.SentAt ?? 0,
                Clients = [.. _own.Values.Select(own => WithCallTime(own.State, now - own.CallStartedAt))],
            };
        }
    }

    /// <summary>Handles the other instance's request. Returns null if this instance sends no heartbeats itself.</summary>
    public PairHeartbeat? Respond(PairHeartbeat request)
    {
        lock (_lock)
        {
            if (_sentAt == 0) return null;
            Receive(request);
            return Build();
        }
    }

    /// <summary>Handles the result of this instance's request.</summary>
    public void OnResult(HeartbeatResult result)
    {
        lock (_lock)
        {
            _isRefused = result.IsRefused;
            if (result.Response is { } response && response.IsValid()) Receive(response);
            if (result.IsUnsupported) _received = null;
            if (result.IsRefused) _otherChanged.Pulse();
        }
    }

    /// <summary>Records the announcement of a graceful stop.</summary>
    public void OnOtherStopping()
    {
        lock (_lock)
        {
            _stoppedRun = _received?.Run;
            _otherChanged.Pulse();
        }
    }

    /// <summary>Returns the other instance's state for a client; null if it sends no heartbeats.</summary>
    /// <param name="isStopped">True if it has announced a stop, which releases the clients of that run.</param>
    public OtherInstance? Find(string name, bool isStopped, SteadyTime clock)
    {
        lock (_lock)
        {
            if (_received is not { } last) return null;
            if (isStopped && last.Run == _stoppedRun) return new OtherInstance(default(OwnershipState));

            TimeSpan now = Uptime;
            bool isSilent = now - _receivedAt >= (_isRefused ? RefusedTtl : Ttl);
            if (isSilent) return new OtherInstance { RefusesConnections = _isRefused };

            PairClientState? client = _others.GetValueOrDefault(name);
            return new OtherInstance(client is null ? default(OwnershipState) : PairStateMapper.FromMessage(client, clock))
            {
                ReceivesHeartbeats = last.EchoRun == RunId && now.TotalMicroseconds - last.EchoSentAt < Ttl.TotalMicroseconds,
                WinsTies = string.CompareOrdinal(last.Run, RunId) < 0,
            };
        }
    }

    private static PairClientState WithCallTime(PairClientState state, TimeSpan? callTime) =>
        callTime is { } pending ? state with { CallMs = (int)pending.TotalMilliseconds } : state;

    private static bool HaveSameRole(PairClientState one, PairClientState? other) =>
        other is not null && (one.Term, one.Owns, one.Driver) == (other.Term, other.Owns, other.Driver);

    private void Receive(PairHeartbeat heartbeat)
    {
        // Requests and responses overtake each other, and pair.url can point to this instance itself.
        bool isOutdated = heartbeat.Run == _received?.Run && heartbeat.SentAt <= _received.SentAt;
        if (isOutdated || heartbeat.Run == RunId) return;

        Dictionary<string, PairClientState> clients = [];
        bool hasChanged = heartbeat.Clients.Length != _others.Count;
        foreach (PairClientState client in heartbeat.Clients)
        {
            clients[client.Name] = client;
            hasChanged |= !HaveSameRole(client, _others.GetValueOrDefault(client.Name));
            if (_own.GetValueOrDefault(client.Name) is ({ Owns: true } own, not null) && client.Owns && client.Term > own.Term)
                _claimedDuringCall.Add(client.Name);
        }

        _others = clients;
        _received = heartbeat;
        _receivedAt = Uptime;
        if (hasChanged) _otherChanged.Pulse();
    }
}
