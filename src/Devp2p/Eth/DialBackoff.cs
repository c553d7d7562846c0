using OpSync.Codec.Primitives;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>What is remembered of a node that was dialled.</summary>
/// <param name="LastEnd">How the last connection ended, or why none came about.</param>
/// <param name="Failures">Tries in a row that led to no peer.</param>
public sealed record DialRecord(Hash32 Node, ConnectionEnd LastEnd, int Failures, DateTimeOffset DialAfter);

/// <summary>Remembers why nodes refused us, and says when to dial them again. Pure; not thread-safe.</summary>
/// <remarks>Peers of one chain are few, and most of them are full for most of the time. So a full one is dialled again soon,
/// and then at growing distances. geth and reth take no second connection from an address within half a minute.</remarks>
public sealed class DialBackoff
{
    /// <summary>Nodes remembered. Above it the one that may be dialled soonest is forgotten.</summary>
    public const int CountMax = 4_096;

    private static readonly TimeSpan s_soon = TimeSpan.FromSeconds(35);
    private static readonly TimeSpan s_minutes = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan s_hour = TimeSpan.FromHours(1), s_hours = TimeSpan.FromHours(6);
    private static readonly TimeSpan s_day = TimeSpan.FromDays(1);

    private readonly Dictionary<Hash32, DialRecord> _records = [];

    public int Count => _records.Count;

    public DialRecord? Find(Hash32 node) => _records.GetValueOrDefault(node);

    /// <summary>A connection has ended, or did not come about.</summary>
    public void Add(Hash32 node, ConnectionEnd end, bool wasPeer, DateTimeOffset now)
    {
        int failures = wasPeer ? 0 : 1 + (Find(node)?.Failures ?? 0);
        (TimeSpan first, TimeSpan max) = BackoffRangeOf(end);

        // Doubles with each failure after the first. Beyond 20 doublings every pause has reached its limit.
        TimeSpan backoff = first * (1 << Math.Clamp(failures - 1, 0, 20));
        if (backoff > max) backoff = max;
        if (!_records.ContainsKey(node) && _records.Count >= CountMax)
            _records.Remove(_records.Values.MinBy(static record => record.DialAfter)!.Node);
        _records[node] = new DialRecord(node, end, failures, now + backoff);
    }

    /// <summary>The pause after a first failure, and the longest one.</summary>
    private static (TimeSpan First, TimeSpan Max) BackoffRangeOf(ConnectionEnd end) => end.Cause switch
    {
        EndCause.Disconnected => end.Reason switch
        {
            DisconnectReason.TooManyPeers or DisconnectReason.AlreadyConnected => (s_soon, s_hour / 2),
            DisconnectReason.Requested or DisconnectReason.ClientQuitting => (s_soon, s_hour),
            DisconnectReason.UnexpectedIdentity or DisconnectReason.SelfConnection => (s_hours, s_day),

            // geth and reth also call useless whom they only make room for, so that is no reason to stay away.
            _ => (3 * s_minutes, 2 * s_hours),
        },

        // These change only with a new version of the client, or of its settings.
        EndCause.OtherChain or EndCause.NoCommonProtocol or EndCause.BadHandshake => (s_hours, s_day),
        EndCause.OtherForks or EndCause.BadFrame or EndCause.BadMessage or EndCause.TooLarge => (s_hour, s_day),
        EndCause.Unreachable or EndCause.TooSlow or EndCause.Stalled => (s_minutes, s_hours),
        _ => (s_soon, s_hour),
    };
}
