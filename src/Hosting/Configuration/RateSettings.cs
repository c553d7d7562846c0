using OpSync.Silo.Serving;
using OpSync.Sync.Peers;

namespace OpSync.Hosting.Configuration;

/// <summary>Derives the peer and server limits from a configured rate.</summary>
internal static class RateSettings
{
    /// <summary>Above this many blocks per second, the default number of in-flight requests limits a distant peer.</summary>
    private const double HighRate = 50;

    /// <summary>A server fails the requests of a host whose responses hold more than about 4 MiB.</summary>
    private const int InFlightBytesMax = 3 << 20;

    /// <summary>Returns the peer request limits: adaptive per peer, or a fixed number of blocks per second.</summary>
    public static PeerPolicyOptions PeerOptions(double? peerRate)
    {
        PeerPolicyOptions defaults = new();
        if (peerRate is not { } rate) return defaults;
        return defaults with
        {
            Rate = rate,
            LearnsRate = false,
            Burst = (int)Math.Clamp(rate, defaults.Burst, 100_000),
            InFlightMax = rate > HighRate ? 32 : defaults.InFlightMax,
            InFlightBytesMax = rate > HighRate ? InFlightBytesMax : 0,
        };
    }

    /// <summary>Returns the serving limits for a per-peer rate, or the defaults if the rate is null.</summary>
    public static ServeOptions ServeOptions(double? rate)
    {
        ServeOptions defaults = new();
        if (rate is not { } perPeer) return defaults;
        if (perPeer is not (> 0 and <= 1e6))
            throw new UsageException($"--serve-rate {perPeer} must be above 0 and at most 1000000.");
        double total = perPeer * 20;
        return defaults with
        {
            PeerRate = perPeer,
            PeerBurst = (int)Math.Clamp(perPeer * 2, 1, 1_000_000),
            TotalRate = total,
            TotalBurst = (int)Math.Clamp(total * 2, 1, 10_000_000),
        };
    }
}
