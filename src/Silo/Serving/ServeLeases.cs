using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Serving;
using OpSync.Libp2p.Identity;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Serving;

/// <summary>Acquires tokens from a peer's cluster-wide bucket. Thread-safe.</summary>
/// <remarks>
/// With a single bucket, a peer gains nothing by connecting to several silos. A few tokens are leased in advance to save calls.
/// While the bucket is unreachable, a small local bucket is used instead.
/// </remarks>
internal sealed class ServeLeases(
    IGrainFactory grains, ReloadableOptions<ServeOptions> settings, TimeProvider time, ILogger<ServeLeases> log)
{
    /// <summary>Timeout for a call to the cluster.</summary>
    public static readonly TimeSpan CallWait = TimeSpan.FromMilliseconds(200);

    /// <summary>How long leased tokens remain valid. A lease is at most what the rate yields in this time.</summary>
    public static readonly TimeSpan LeaseTime = TimeSpan.FromSeconds(1);

    /// <summary>While the cluster is unavailable, each silo grants a peer its rate and burst divided by this.</summary>
    public const int LocalPart = 4;

    private readonly Lock _lock = new();
    private readonly long _start = time.GetTimestamp();
    private readonly LruTable<PeerId, Held> _held = new(settings.CurrentValue.PeersMax);
    private BucketTable<PeerId>? _local;
    private (double Rate, int Burst) _localLimits;

    private TimeSpan Now => time.GetElapsedTime(_start);

    private int LeaseMax => Math.Max(1, (int)(settings.CurrentValue.PeerRate * LeaseTime.TotalSeconds));

    /// <summary>Acquires the token for one request. If none is held, leases some from the cluster and keeps the rest.</summary>
    public async ValueTask<ServeAdmission> TakeAsync(PeerId peer, CancellationToken cancellationToken)
    {
        if (TakeHeld(peer, 1, out int ahead) == 1) return default;
        TimeSpan waitMax = settings.CurrentValue.ThrottleMax;
        if (await LeaseAsync(peer, ahead, waitMax, cancellationToken).ConfigureAwait(false) is not { } lease)
            return TakeLocal(peer);
        if (lease.Granted == 0) return new ServeAdmission(nameof(ServeOptions.PeerRate), TimeSpan.Zero);
        Refund(peer, lease.Granted - 1);
        return new ServeAdmission(null, lease.Wait);
    }

    /// <summary>Acquires tokens without waiting for a refill.</summary>
    /// <returns>The number acquired, 0 to <paramref name="max"/>; if 0, the time until one is available.</returns>
    public async ValueTask<(int Taken, TimeSpan RetryAfter)> TakeUpToAsync(
        PeerId peer, int max, CancellationToken cancellationToken)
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

    /// <summary>Keeps unused tokens for the duration of a lease.</summary>
    public void Refund(PeerId peer, int tokens)
    {
        lock (_lock)
        {
            Held held = Find(peer);
            held.Tokens = Math.Min(held.Tokens + tokens, LeaseMax);
            held.Until = Now + LeaseTime;
        }
    }

    /// <summary>
    /// Requests tokens from the cluster. Returns null on failure or timeout; tokens granted later are lost to the peer.
    /// </summary>
    private async ValueTask<ServeLease?> LeaseAsync(
        PeerId peer, int wanted, TimeSpan waitMax, CancellationToken cancellationToken)
    {
        ServeOptions options = settings.CurrentValue;
        string id = peer.ToString();
        try
        {
            return await grains.GetServeRateLimit(id)
                .Lease(new ServeLeaseRequest(id, wanted, waitMax, options.PeerRate, options.PeerBurst))
                .WaitAsync(CallWait, time, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // Peers must not wait for an unavailable cluster, whatever the cause.
            Log.LeaseFailed(log, e.Message);
            return null;
        }
    }

    private TokenBucket LocalOf(PeerId peer, TimeSpan now)
    {
        ServeOptions options = settings.CurrentValue;
        (double Rate, int Burst) limits =
            (Math.Max(options.PeerRate / LocalPart, 0.1), Math.Max(options.PeerBurst / LocalPart, 1));
        if (_local is null || limits != _localLimits)
        {
            _local = new BucketTable<PeerId>(limits.Rate, limits.Burst, options.PeersMax);
            _localLimits = limits;
        }

        return _local.Get(peer, now);
    }

    private ServeAdmission TakeLocal(PeerId peer)
    {
        lock (_lock)
        {
            TimeSpan now = Now;
            return LocalOf(peer, now).TryReserve(1, now, settings.CurrentValue.ThrottleMax, out TimeSpan wait)
                ? new ServeAdmission(null, wait)
                : new ServeAdmission(nameof(ServeOptions.PeerRate), TimeSpan.Zero);
        }
    }

    /// <summary>Takes previously leased tokens.</summary>
    /// <param name="peer">The requesting peer.</param>
    /// <param name="ahead">
    /// How many to lease if none are left. Starts at 1 and doubles whenever a lease is used up before it expires.
    /// </param>
    private int TakeHeld(PeerId peer, int max, out int ahead)
    {
        lock (_lock)
        {
            Held held = Find(peer);
            bool isGood = Now < held.Until;
            int taken = isGood ? Math.Min(held.Tokens, max) : 0;
            if (!isGood)
            {
                held.Tokens = 0;
                held.Ahead = 1;
            }
            else if (taken == 0)
            {
                held.Ahead = Math.Min(held.Ahead * 2, LeaseMax);
            }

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
