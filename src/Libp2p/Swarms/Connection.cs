using System.Collections.Frozen;
using OpSync.Codec.Primitives;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Yamux;

namespace OpSync.Libp2p.Swarms;

/// <summary>One connection: its muxer and the protocols that its peer is known to support.</summary>
internal sealed class Connection(ConnectionInfo info, YamuxSession session, TimeProvider time)
{
    private readonly CancellationTokenSource _ended = new();
    private readonly Lock _gate = new();
    private FrozenSet<string> _supported = [];
    private IdentifyInfo _identifyInfo = new();
    private string? _closeReason;
    private long _usedAt = time.GetTimestamp();
    private int _uses;
    private GcraLimiter _pushes = new(burst: 8, perSecond: 1);
    private GcraLimiter _identifyRequests = new(burst: 8, perSecond: 1);

    public ConnectionInfo Info => info;

    public YamuxSession Session => session;

    /// <summary>Cancelled when the connection has ended.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Whether it occupies a slot in the connection table. Guarded by the table's lock.</summary>
    public bool IsCounted { get; set; } = true;

    /// <summary>Prefixes of protocols whose streams last as long as the connection and so do not count as use.</summary>
    private static readonly string[] LongLivedPrefixes = ["/ipfs/", "/meshsub/", "/floodsub/"];

    /// <summary>Time since either side last used the connection, excluding keep-alive traffic.</summary>
    public TimeSpan IdleTime =>
        Volatile.Read(ref _uses) > 0 || session.ShortLivedCount > 0
            ? TimeSpan.Zero : time.GetElapsedTime(Volatile.Read(ref _usedAt));

    /// <summary>Whether streams of a protocol last as long as a connection.</summary>
    public static bool IsLongLived(string protocol) =>
        Array.Exists(LongLivedPrefixes, p => protocol.StartsWith(p, StringComparison.Ordinal));

    /// <summary>Records that a handler started (1) or finished (-1), or another kind of use (0).</summary>
    public void CountUse(int change)
    {
        Interlocked.Add(ref _uses, change);
        Volatile.Write(ref _usedAt, time.GetTimestamp());
    }

    /// <summary>Why it was closed by this side, or how the session ended.</summary>
    public string ReasonOf(YamuxEnd end) =>
        Volatile.Read(ref _closeReason)
        ?? (end == YamuxEnd.RemoteGoAway ? $"closed by the peer: {YamuxGoAway.Explain(session.RemoteCode)}" : end.ToString());

    /// <summary>Returns the first of the protocols that the peer is known to support.</summary>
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

    /// <summary>Applies an identify message from the peer.</summary>
    /// <param name="message">All parts of the message.</param>
    /// <param name="isPush">True for a push, which may be partial; omitted fields keep their values.</param>
    /// <param name="identified">The merged identify information.</param>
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

    /// <summary>Records that the peer accepted a protocol, or rejected one that it was assumed to support.</summary>
    public void SetSupported(string protocol, bool isSupported)
    {
        lock (_gate)
        {
            if (_supported.Contains(protocol) == isSupported || (isSupported && _supported.Count >= IdentifyInfo.ProtocolsMax))
                return;
            _supported = isSupported
                ? _supported.Append(protocol).ToFrozenSet()
                : _supported.Where(p => p != protocol).ToFrozenSet();
        }
    }

    /// <summary>Whether another identify push may be read: a burst of 8, then 1 per second.</summary>
    public bool MayPush()
    {
        lock (_gate)
            return _pushes.TryTake(time);
    }

    /// <summary>Whether another identify request may be served, at the same rate as pushes. Honest peers send only one.</summary>
    public bool MayRequestIdentify()
    {
        lock (_gate)
            return _identifyRequests.TryTake(time);
    }

    /// <summary>Starts to close; the first reason counts.</summary>
    public void Close(string reason)
    {
        Interlocked.CompareExchange(ref _closeReason, reason, null);
        session.Close();
    }

    public void MarkEnded() => _ended.Cancel();
}
