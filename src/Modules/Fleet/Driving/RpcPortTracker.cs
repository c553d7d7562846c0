using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>The stored conclusion about a client's configured RPC URL.</summary>
internal enum RpcPortHistory
{
    /// <summary>The port has never responded. It may be closed to OpSync only, so a refusal proves nothing.</summary>
    None = 0,

    Responded = 1,

    /// <summary>The port has contradicted the Engine API, and has not agreed with it for minutes since.</summary>
    Contradicted = 2,
}

/// <summary>Derives the status of a client's RPC port from its polls.</summary>
internal sealed class RpcPortTracker(RpcPortHistory history)
{
    /// <summary>Fewer consecutive contradictions may be caused by a reorg between the calls.</summary>
    private const int ContradictionsMin = 3;

    /// <summary>Consecutive failed polls after which a port is failing: 10 to 30 s, which outlasts a burst of requests.</summary>
    private const int FailuresMin = 10;

    /// <summary>
    /// Consecutive agreeing polls that end a mismatch: at least 5 minutes. Brief agreement proves little, because all clients at
    /// the tip agree.
    /// </summary>
    private const int AgreementsMin = 300;

    private RpcPortStatus _lastPoll;
    private int _failures;
    private long? _pollsSinceRateLimit;
    private int _agreements;
    private int _contradictions;

    public RpcPortHistory History { get; private set; } = history;

    public RpcPortStatus Status => History switch
    {
        RpcPortHistory.Contradicted => RpcPortStatus.Mismatch,
        RpcPortHistory.Responded => _lastPoll,
        _ => RpcPortStatus.Unknown,
    };

    /// <summary>True if the port has responded before, and now accepts connections but fails every request.</summary>
    public bool IsFailing => History == RpcPortHistory.Responded && _failures >= FailuresMin;

    /// <summary>True if the port has responded before, and failed its last poll.</summary>
    public bool MayBeFailing => History == RpcPortHistory.Responded && _failures > 0;

    /// <summary>True if a rate limit caused one of the latest failures. An overloaded port also times out in between.</summary>
    public bool IsRateLimited => IsFailing && _pollsSinceRateLimit < FailuresMin;

    /// <summary>True if the port's head does not fit the heads that the Engine API reported before and after it.</summary>
    /// <param name="tolerance">Number of blocks by which the heads may differ, for example because of a caching proxy.</param>
    public static bool Contradicts(BlockId rpc, BlockId before, BlockId after, ulong tolerance)
    {
        if (rpc == before || rpc == after) return false;
        return rpc.Number == before.Number || rpc.Number == after.Number
            || rpc.Number + tolerance < Math.Min(before.Number, after.Number)
            || rpc.Number > Math.Max(before.Number, after.Number) + tolerance;
    }

    /// <summary>Records a poll that failed, or that agreed with the Engine API.</summary>
    /// <param name="error">Null if the port reported a head.</param>
    public void OnPolled(NodeRpcResponse? error)
    {
        Record(error);
        if (error is not null || History != RpcPortHistory.Contradicted) return;

        _agreements++;
        if (_agreements >= AgreementsMin) History = RpcPortHistory.Responded;
    }

    /// <summary>Records a head that could not be compared, because the Engine API did not report one.</summary>
    public void OnUnverified() => Record(error: null);

    public void OnContradiction()
    {
        _lastPoll = RpcPortStatus.Unknown;
        _failures = 0;
        _agreements = 0;
        _contradictions = Math.Min(_contradictions + 1, ContradictionsMin);
        if (_contradictions == ContradictionsMin) History = RpcPortHistory.Contradicted;
    }

    /// <summary>A port that denies access or a method may do so only to OpSync, so that is no failure.</summary>
    private static bool IsFailure(NodeRpcResponse? error) => error is { IsConnectionRefused: false }
        && error.Status is NodeStatusCode.Unreachable or NodeStatusCode.Timeout or NodeStatusCode.Failed;

    private void Record(NodeRpcResponse? error)
    {
        _contradictions = 0;
        _failures = IsFailure(error) ? Math.Min(_failures + 1, FailuresMin) : 0;
        _pollsSinceRateLimit = error is { IsRateLimited: true } ? 0 : _pollsSinceRateLimit + 1;
        _lastPoll = error switch
        {
            null => RpcPortStatus.Responding,
            { IsConnectionRefused: true } => RpcPortStatus.Closed,
            _ => RpcPortStatus.Unknown,
        };
        if (error is null && History == RpcPortHistory.None) History = RpcPortHistory.Responded;
    }
}
