using Microsoft.Extensions.Logging;
using OpSync.Contracts.Serving;
using OpSync.Libp2p.Identity;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Serving;

/// <summary>Takes tokens for a peer from its one bucket for the whole cluster. Thread-safe.</summary>
/// <remarks>With one bucket, a peer gains nothing by connecting to several silos. A few tokens are taken ahead of time, to save
/// calls. While the bucket cannot be reached, a small one of this silo stands in.</remarks>
internal sealed class ServeLeases(IGrainFactory grains, ServeOptions options, TimeProvider time, ILogger<ServeLeases> log)
{
    /// <summary>Longest wait for the cluster's answer.</summary>
    public static readonly TimeSpan CallWait = TimeSpan.FromMilliseconds(200);

    /// <summary>Tokens taken ahead are valid for this long. They are no more than the rate gives in this time.</summary>
    public static readonly TimeSpan LeaseTime = TimeSpan.FromSeconds(1);

    /// <summary>Without the cluster, each silo grants a peer its rate and burst divided by this.</summary>
    public const int LocalPart = 4;

    private readonly Lock _lock = new();
    private readonly long _start = time.GetTimestamp();
    private readonly LruTable<PeerId, Held> _held = new(options.PeersMax);
    private BucketTable<PeerId>? _local;
    private (double Rate, int Burst) _localLimits;

    private TimeSpan Now => time.GetElapsedTime(_start);

    private int LeaseMax => Math.Max(1, (int)(options.PeerRate * LeaseTime.TotalSeconds));

    /// <summary>Takes the token of one request. If none is held, leases some from the cluster, and keeps the rest.</summary>
    public async ValueTask<ServeAdmission> TakeAsync(PeerId peer, CancellationToken cancellationToken)
    {
        if (TakeHeld(peer, 1, out int ahead) == 1) return default;
        if (await LeaseAsync(peer, ahead, options.ThrottleMax, cancellationToken).ConfigureAwait(false) is not { } lease) return TakeLocal(peer);
        if (lease.Granted == 0) return new ServeAdmission(nameof(options.PeerRate), TimeSpan.Zero);
        Refund(peer, lease.Granted - 1);
        return new ServeAdmission(null, lease.Wait);
    }

    /// <summary>Takes tokens that are there now.</summary>
    /// <returns>How many, 0 to <paramref name="max"/>; if none, when one will be there.</returns>
    public async ValueTask<(int Taken, TimeSpan RetryAfter)> TakeUpToAsync(PeerId peer, int max, CancellationToken cancellationToken)
    {
        int taken = TakeHeld(peer, max, out _);
        if (taken == max) return (taken, TimeSpan.Zero);
        ServeLease? lease = await LeaseAsync(peer, max - taken, TimeSpan.Zero, cancellationToken).ConfigureAwait(false);
        if (lease is null)
        {
            lock (_lock)
            {
                TimeSpan now = Now;
                TokenBucket bucket = LocalOf(peer, now);
                int local = Math.Min(bucket.Available(now), max - taken);
                bucket.TryTake(local, now);
                lease = new ServeLease(local, bucket.WaitFor(1, now));
            }
        }

        taken += lease.Granted;
        return (taken, taken > 0 ? TimeSpan.Zero : lease.Wait);
    }

    /// <summary>Keeps tokens that were taken and are not used yet, for as long as a lease is valid.</summary>
    public void Refund(PeerId peer, int tokens)
    {
        lock (_lock)
        {
            Held held = Find(peer);
            held.Tokens = Math.Min(held.Tokens + tokens, LeaseMax);
            held.Until = Now + LeaseTime;
        }
    }

    /// <summary>Asks the cluster for tokens. Null if no answer came in time; what it grants later is lost to the peer.</summary>
    private async ValueTask<ServeLease?> LeaseAsync(PeerId peer, int wanted, TimeSpan waitMax, CancellationToken cancellationToken)
    {
        string id = peer.ToString();
        try
        {
            return await grains.GetServeRateLimit(id).Lease(new ServeLeaseRequest(id, wanted, waitMax, options.PeerRate, options.PeerBurst))
                .WaitAsync(CallWait, time, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // Whatever keeps the cluster from answering, peers that ask for blocks must not wait for it.
            Log.LeaseFailed(log, e.Message);
            return null;
        }
    }

    private TokenBucket LocalOf(PeerId peer, TimeSpan now)
    {
        (double Rate, int Burst) limits =
            (Math.Max(options.PeerRate / LocalPart, 0.1), Math.Max(options.PeerBurst / LocalPart, 1));
        if (_local is null || limits != _localLimits)
            (_local, _localLimits) = (new BucketTable<PeerId>(limits.Rate, limits.Burst, options.PeersMax), limits);
        return _local.Get(peer, now);
    }

    private ServeAdmission TakeLocal(PeerId peer)
    {
        lock (_lock)
        {
            TimeSpan now = Now;
            return LocalOf(peer, now).TryReserve(1, now, options.ThrottleMax, out TimeSpan wait)
                ? new ServeAdmission(null, wait)
                : new ServeAdmission(nameof(options.PeerRate), TimeSpan.Zero);
        }
    }

    /// <summary>Takes tokens that were leased before.</summary>
    /// <param name="peer">The peer that asks.</param>
    /// <param name="ahead">If none are left: how many to lease. One at first, and twice as many each time that a lease is used up
    /// before it ends.</param>
    private int TakeHeld(PeerId peer, int max, out int ahead)
    {
        lock (_lock)
        {
            Held held = Find(peer);
            bool isGood = Now < held.Until;
            int taken = isGood ? Math.Min(held.Tokens, max) : 0;
            if (!isGood) (held.Tokens, held.Ahead) = (0, 1);
            else if (taken == 0) held.Ahead = Math.Min(held.Ahead * 2, LeaseMax);
            held.Tokens -= taken;
            ahead = held.Ahead;
            return taken;
        }
    }

    private Held Find(PeerId peer)
    {
        if (_held.TryGet(peer, out Held? known)) return known;
        Held held = new();
        _held.Set(peer, held);
        return held;
    }

    /// <summary>Tokens leased and not used yet.</summary>
    private sealed class Held
    {
        public int Tokens { get; set; }

        public int Ahead { get; set; } = 1;

        public TimeSpan Until { get; set; }
    }
}
