using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>The stored conclusion about a client's configured RPC URL.</summary>
public enum RpcPortHistory
{
    /// <summary>The port has never responded. It may be closed to OpSync only, so a refusal proves nothing.</summary>
    None = 0,

    Responded = 1,

    /// <summary>The port has contradicted the Engine API. Later agreement proves nothing: all clients at the tip agree.</summary>
    Contradicted = 2,
}

/// <summary>Derives the status of a client's RPC port from its polls.</summary>
public sealed class RpcPortTracker(RpcPortHistory history)
{
    /// <summary>Fewer consecutive contradictions may be caused by a reorg between the calls.</summary>
    private const int ContradictionsMin = 3;

    private RpcPortStatus _lastPoll;
    private int _contradictions;

    public RpcPortHistory History { get; private set; } = history;

    public RpcPortStatus Status => History switch
    {
        RpcPortHistory.Contradicted => RpcPortStatus.Mismatch,
        RpcPortHistory.Responded => _lastPoll,
        _ => RpcPortStatus.Unknown,
    };

    /// <summary>True if the port's head does not fit the heads that the Engine API reported before and after it.</summary>
    /// <param name="tolerance">Number of blocks by which the heads may differ, for example because of a caching proxy.</param>
    public static bool Contradicts(BlockId rpc, BlockId before, BlockId after, ulong tolerance)
    {
        if (rpc == before || rpc == after) return false;
        return rpc.Number == before.Number || rpc.Number == after.Number
            || rpc.Number + tolerance < Math.Min(before.Number, after.Number)
            || rpc.Number > Math.Max(before.Number, after.Number) + tolerance;
    }

    /// <summary>Records a poll that did not contradict the Engine API.</summary>
    /// <param name="error">Null if the port reported a head.</param>
    public void OnPolled(NodeRpcResponse? error)
    {
        _contradictions = 0;
        _lastPoll = error switch
        {
            null => RpcPortStatus.Responding,
            { IsConnectionRefused: true } => RpcPortStatus.Closed,
            _ => RpcPortStatus.Unknown,
        };
        if (error is null && History == RpcPortHistory.None) History = RpcPortHistory.Responded;
    }

    public void OnContradiction()
    {
        _lastPoll = RpcPortStatus.Unknown;
        _contradictions++;
        if (_contradictions >= ContradictionsMin) History = RpcPortHistory.Contradicted;
    }
}
