using System.Collections.Frozen;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Yamux;

namespace OpSync.Libp2p.Swarms;

/// <summary>One connection: its muxer, and what its peer is known to speak.</summary>
internal sealed class Connection(ConnectionInfo info, YamuxSession session, TimeProvider time)
{
    private readonly CancellationTokenSource _ended = new();
    private readonly Lock _gate = new();
    private FrozenSet<string> _supported = [];
    private IdentifyInfo _identifyInfo = new();
    private string? _closeReason;
    private long _usedAt = time.GetTimestamp();
    private int _uses;
    private TokenMeter _pushes = new(burst: 8, perSecond: 1, time);
    private TokenMeter _identifyRequests = new(burst: 8, perSecond: 1, time);

    public ConnectionInfo Info => info;

    public YamuxSession Session => session;

    /// <summary>Cancelled when the connection has ended.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Whether it takes a place in the table. Belongs to the table's lock.</summary>
    public bool IsCounted { get; set; } = true;

    /// <summary>Protocols below these last as long as a connection, and do not show that anybody needs it.</summary>
    private static readonly string[] LongLivedPrefixes = ["/ipfs/", "/meshsub/", "/floodsub/"];

    /// <summary>Time since it was last of use to one of the two sides; what only keeps it alive does not count.</summary>
    public TimeSpan IdleTime =>
        Volatile.Read(ref _uses) > 0 || session.ShortLivedCount > 0
            ? TimeSpan.Zero : time.GetElapsedTime(Volatile.Read(ref _usedAt));

    /// <summary>Whether streams of a protocol last as long as a connection.</summary>
    public static bool IsLongLived(string protocol) =>
        Array.Exists(LongLivedPrefixes, p => protocol.StartsWith(p, StringComparison.Ordinal));

    /// <summary>A protocol begins (1) or ends (-1) to be served, or the connection is of use otherwise (0).</summary>
    public void CountUse(int change)
    {
        Interlocked.Add(ref _uses, change);
        Volatile.Write(ref _usedAt, time.GetTimestamp());
    }

    /// <summary>Why it was closed by this side, or how the session ended.</summary>
    public string ReasonOf(YamuxEnd end) => Volatile.Read(ref _closeReason) ?? (end == YamuxEnd.RemoteGoAway ? $"closed by the peer: {YamuxGoAway.Explain(session.RemoteCode)}" : end.ToString());

    /// <summary>The first of the protocols that the peer is known to speak.</summary>
    public string? FirstSupported(IReadOnlyList<string> protocols)
    {
        FrozenSet<string> supported = Volatile.Read(ref _supported);
        for (int i = 0; i < protocols.Count; i++)
        {
            if (supported.Contains(protocols[i]))
                return protocols[i];
        }
        return null;
    }

    /// <summary>Takes what the peer tells of itself.</summary>
    /// <param name="message">All parts of the message.</param>
    /// <param name="isPush">It may name a part of it: the rest stays as it was.</param>
    /// <param name="identified">All that the peer has told.</param>
    public bool TryApplyIdentify(ReadOnlySpan<byte> message, bool isPush, out IdentifyInfo identified)
    {
        lock (_gate)
        {
            IdentifyInfo known = isPush ? _identifyInfo : new IdentifyInfo();
            if (IdentifyMessage.Decode(message, info.Peer, out identified, known) != IdentifyVerdict.Ok)
                return false;
            if (!isPush || !ReferenceEquals(identified.Protocols, known.Protocols))
                _supported = identified.Protocols.ToFrozenSet();
            _identifyInfo = identified;
            return true;
        }
    }

    /// <summary>The peer has agreed to a protocol, or refused one it was thought to speak.</summary>
    public void SetSupported(string protocol, bool isSupported)
    {
        lock (_gate)
        {
            if (_supported.Contains(protocol) == isSupported || (isSupported && _supported.Count >= IdentifyInfo.ProtocolsMax))
                return;
            _supported = isSupported ? _supported.Append(protocol).ToFrozenSet() : _supported.Where(p => p != protocol).ToFrozenSet();
        }
    }

    /// <summary>Whether one more identify push may be read: 8 at once and one a second in the long run.</summary>
    public bool MayPush()
    {
        lock (_gate)
            return _pushes.TryTake(1);
    }

    /// <summary>Whether one more identify request may be answered, in the same measure. Honest peers ask once.</summary>
    public bool MayRequestIdentify()
    {
        lock (_gate)
            return _identifyRequests.TryTake(1);
    }

    /// <summary>Starts to close; the first reason counts.</summary>
    public void Close(string reason)
    {
        Interlocked.CompareExchange(ref _closeReason, reason, null);
        session.Close();
    }

    public void MarkEnded() => _ended.Cancel();
}
