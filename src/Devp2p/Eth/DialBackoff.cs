using OpSync.Codec.Primitives;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>Dial history of a node.</summary>
/// <param name="LastEnd">How the last connection ended, or why the last dial failed.</param>
/// <param name="Failures">Number of consecutive failed dials.</param>
public sealed record DialRecord(Hash32 Node, ConnectionEnd LastEnd, int Failures, DateTimeOffset DialAfter);

/// <summary>Records why nodes rejected us and computes when to redial. No I/O; not thread-safe.</summary>
/// <remarks>
/// A chain has few peers, and most are usually full, so a full peer is retried soon and then with exponential backoff. geth and
/// reth reject a second connection from an address within 30 seconds.
/// </remarks>
public sealed class DialBackoff
{
    /// <summary>Maximum number of records. The one with the earliest redial time is evicted.</summary>
    public const int CountMax = 4_096;

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(35);
    private static readonly TimeSpan Minutes = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly TimeSpan Hours = TimeSpan.FromHours(6);
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly Dictionary<Hash32, DialRecord> _records = [];

    public int Count => _records.Count;

    public DialRecord? Find(Hash32 node) => _records.GetValueOrDefault(node);

    /// <summary>Records an ended connection or a failed dial.</summary>
    public void Add(Hash32 node, ConnectionEnd end, bool wasPeer, DateTimeOffset now)
    {
        int failures = wasPeer ? 0 : 1 + (Find(node)?.Failures ?? 0);
        (TimeSpan first, TimeSpan max) = BackoffRangeOf(end);
        TimeSpan backoff = new Backoff(first, max).After(failures - 1);
        if (!_records.ContainsKey(node) && _records.Count >= CountMax)
            _records.Remove(_records.Values.MinBy(static record => record.DialAfter)!.Node);
        _records[node] = new DialRecord(node, end, failures, now + backoff);
    }

    /// <summary>Returns the initial and maximum backoff.</summary>
    private static (TimeSpan First, TimeSpan Max) BackoffRangeOf(ConnectionEnd end) => end.Cause switch
    {
        EndCause.Disconnected => end.Reason switch
        {
            DisconnectReason.TooManyPeers or DisconnectReason.AlreadyConnected => (Soon, Hour / 2),
            DisconnectReason.Requested or DisconnectReason.ClientQuitting => (Soon, Hour),
            DisconnectReason.UnexpectedIdentity or DisconnectReason.SelfConnection => (Hours, Day),

            // geth and reth also send UselessPeer when they merely free a slot, so it does not warrant a long backoff.
            _ => (3 * Minutes, 2 * Hours),
        },

        // These change only with a new version of the client, or of its settings.
        EndCause.OtherChain or EndCause.NoCommonProtocol or EndCause.BadHandshake => (Hours, Day),
        EndCause.OtherForks or EndCause.BadFrame or EndCause.BadMessage or EndCause.TooLarge => (Hour, Day),
        EndCause.Unreachable or EndCause.TooSlow or EndCause.Stalled => (Minutes, Hours),
        _ => (Soon, Hour),
    };
}
