using OpSync.Codec.Primitives;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;

namespace OpSync.Libp2p.Protocols.Ping;

/// <summary>The libp2p ping protocol: echoes 32 bytes (libp2p ping spec).</summary>
public sealed class PingProtocol
{
    public const string ProtocolId = "/ipfs/ping/1.0.0";

    /// <summary>Bytes of one ping.</summary>
    public const int Size = 32;

    /// <summary>Time an inbound ping stream may stay silent before it is reset.</summary>
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(60);

    /// <summary>
    /// Ping burst size per inbound stream; exceeding it resets the stream. Other clients send one every few seconds.
    /// </summary>
    public const int Burst = 32;

    /// <summary>Sustained pings per second per inbound stream.</summary>
    public const int PerSecond = 4;

    /// <summary>
    /// Inbound ping streams of one peer at a time: it may open a new one before it ends the old one (libp2p ping spec).
    /// </summary>
    public const int StreamsMax = 2;

    private readonly TimeProvider _time;
    private readonly Dictionary<PeerId, int> _served = [];   // its own lock; bounded by the connections

    internal PingProtocol(TimeProvider time) => _time = time;

    /// <summary>
    /// Echoes until the remote half-closes. A stream beyond <see cref="StreamsMax"/>, and one with too many pings, is reset.
    /// </summary>
    internal async ValueTask ServeAsync(InboundStream request, CancellationToken cancellationToken)
    {
        lock (_served)
        {
            int open = _served.GetValueOrDefault(request.Peer);
            if (open == StreamsMax)
            {
                request.Stream.Reset();
                return;
            }
            _served[request.Peer] = open + 1;
        }
        try
        {
            using Deadline idle = new(IdleTimeout, _time, cancellationToken);
            byte[] buffer = new byte[Size];
            GcraLimiter pings = new(Burst, PerSecond);
            while (await request.Stream.ReadAtLeastAsync(buffer, Size, throwOnEndOfStream: false, idle.Token) == Size)
            {
                if (!pings.TryTake(_time))
                {
                    request.Stream.Reset();
                    return;
                }
                await request.Stream.WriteAsync(buffer, idle.Token);
                idle.Restart(IdleTimeout);
            }
        }
        finally
        {
            lock (_served)
            {
                if (--_served[request.Peer] == 0)
                    _served.Remove(request.Peer);
            }
        }
    }
}
