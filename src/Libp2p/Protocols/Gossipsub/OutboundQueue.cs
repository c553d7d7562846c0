using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>Something to be written to a peer.</summary>
/// <param name="Bytes">A frame with its length.</param>
/// <param name="Message">The message in it, if it is one.</param>
internal readonly record struct OutboundFrame(ReadOnlyMemory<byte> Bytes, GossipFrame? Message);

/// <summary>Priority of an outbound frame.</summary>
internal enum OutboundLane
{
    /// <summary>Subscriptions, grafts and prunes. None is ever dropped: the two sides would see different meshes.</summary>
    Urgent,

    /// <summary>IWANT and IDONTWANT: small, and of use only if they are ahead of messages.</summary>
    Prompt,

    /// <summary>Messages and announcements.</summary>
    Bulk,
}

/// <summary>The send queue of one peer. Adding never blocks. Multiple producers, single consumer.</summary>
/// <remarks>
/// <code>
/// urgent ─────────────────────►┐ first      overflow resets the stream
/// prompt ── while half empty ─►┘
/// bulk   ─────────────────────►  second     overflow drops the oldest
/// </code>
/// </remarks>
internal sealed class OutboundQueue(GossipsubOptions options)
{
    private readonly Lock _gate = new();
    private readonly Queue<OutboundFrame> _first = new();
    private readonly Queue<OutboundFrame> _second = new();
    private readonly Channel<bool> _signal =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    private TimeSpan? _fullSince;
    private int _bytes;

    public int Count
    {
        get
        {
            lock (_gate)
                return _first.Count + _second.Count;
        }
    }

    /// <summary>
    /// Enqueues a frame, dropping frames where allowed. Returns false if an urgent frame does not fit, in which case the stream
    /// must be reset.
    /// </summary>
    public bool TryAdd(OutboundFrame frame, OutboundLane lane, TimeSpan now)
    {
        int dropped = 0;
        lock (_gate)
        {
            if (lane == OutboundLane.Bulk)
                dropped = AddBulk(frame, now);
            else if (_first.Count < (lane == OutboundLane.Urgent ? options.OutboundUrgentMax : options.OutboundUrgentMax / 2))
                _first.Enqueue(frame);
            else
                dropped = 1;
        }
        _signal.Writer.TryWrite(true);
        string limit = lane == OutboundLane.Bulk ? nameof(options.OutboundQueueMax) : nameof(options.OutboundUrgentMax);
        for (int i = 0; i < dropped; i++)
            LimitMetrics.Refused(limit);
        return dropped == 0 || lane != OutboundLane.Urgent;
    }

    /// <summary>Whether the queue overflowed longer ago than the limit and has not drained since.</summary>
    public bool IsStuck(TimeSpan now)
    {
        lock (_gate)
            return now - _fullSince >= options.OutboundFullTime;
    }

    public bool TryTake([MaybeNullWhen(false)] out OutboundFrame frame)
    {
        lock (_gate)
        {
            if (_first.TryDequeue(out frame))
                return true;
            if (!_second.TryDequeue(out frame))
            {
                _fullSince = null;
                return false;
            }
            _bytes -= frame.Bytes.Length;
            return true;
        }
    }

    /// <summary>Waits until a frame is added. The queue may be empty again on return.</summary>
    public async ValueTask WaitAsync(CancellationToken cancellationToken) => await _signal.Reader.ReadAsync(cancellationToken);

    /// <summary>Drops all frames when the stream restarts.</summary>
    public void Clear()
    {
        lock (_gate)
        {
            _first.Clear();
            _second.Clear();
            _bytes = 0;
            _fullSince = null;
        }
    }

    private int AddBulk(OutboundFrame frame, TimeSpan now)
    {
        int dropped = 0;
        _second.Enqueue(frame);
        _bytes += frame.Bytes.Length;
        for (; _second.Count > options.OutboundQueueMax || _bytes > options.OutboundBytesMax; dropped++)
            _bytes -= _second.Dequeue().Bytes.Length;
        if (dropped > 0)
            _fullSince ??= now;
        return dropped;
    }
}
