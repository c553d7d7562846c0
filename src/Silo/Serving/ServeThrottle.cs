using System.Net;
using OpSync.Contracts;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Serving;

/// <summary>The rate limiter of the serve protocol. Decides immediately and never blocks.</summary>
/// <remarks>
/// A request needs a token from each of four buckets:
/// <code>
/// its peer ──► its host ──► its subnet ──► all peers
/// </code>
/// A peer has one bucket, however many connections it has. New identities are free but new addresses are not, so all peers of a
/// host or subnet share a larger bucket. When the global bucket runs low, a subnet that already has a waiting request yields to
/// the others.
///
/// No lock is held while a request waits, so throttling one peer cannot delay another, as it did in op-node's server.
/// </remarks>
internal sealed class ServeThrottle(ReloadableOptions<ServeOptions> settings, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly long _start = time.GetTimestamp();
    private readonly Dictionary<PeerId, int> _open = [];            // bounded by the streams that are open
    private readonly Dictionary<IPAddress, int> _waitingBySubnet = [];   // bounded by the waiting requests
    private Tables _tables = new(settings.CurrentValue, TimeSpan.Zero);
    private int _waiting;

    /// <summary>Requests waiting for a token.</summary>
    public int Waiting => Volatile.Read(ref _waiting);

    /// <summary>Number of peers that have a bucket.</summary>
    public int Peers
    {
        get
        {
            lock (_lock) return _tables.Peers.Count;
        }
    }

    /// <summary>
    /// Starts a request. Returns false if the peer is at its concurrency limit. If true, call <see cref="Leave"/> afterward.
    /// </summary>
    public bool TryEnter(PeerId peer)
    {
        lock (_lock)
        {
            int open = _open.GetValueOrDefault(peer);
            if (open >= settings.CurrentValue.PeerOpenMax) return false;
            _open[peer] = open + 1;
            return true;
        }
    }

    /// <summary>Ends a request.</summary>
    public void Leave(PeerId peer)
    {
        lock (_lock)
        {
            if (--_open[peer] == 0) _open.Remove(peer);
        }
    }

    /// <summary>Admits or rejects a request. If the granted wait is not zero, call <see cref="WaitEnded"/> afterward.</summary>
    public ServeAdmission Admit(PeerId peer, IPAddress address)
    {
        ServeOptions options = settings.CurrentValue;
        lock (_lock)
        {
            IPAddress subnet = AddressScope.Subnet(address);
            Span<TimeSpan> waits = stackalloc TimeSpan[4];
            TimeSpan now = time.GetElapsedTime(_start);
            TokenBucket[] buckets = Buckets(peer, address, now);
            ReadOnlySpan<string> limits =
                [nameof(options.PeerRate), nameof(options.HostFactor), nameof(options.SubnetFactor), nameof(options.TotalRate)];
            TimeSpan wait = TimeSpan.Zero;
            for (int i = 0; i < buckets.Length; i++)
            {
                if (!buckets[i].TryReserve(1, now, options.ThrottleMax, out waits[i])) return Refuse(buckets, i, limits[i], now);
                if (waits[i] > wait) wait = waits[i];
            }

            if (wait <= TimeSpan.Zero) return new ServeAdmission(null, TimeSpan.Zero);
            int waiting = _waitingBySubnet.GetValueOrDefault(subnet);
            if (_waiting >= options.WaitingMax) return Refuse(buckets, buckets.Length, nameof(options.WaitingMax), now);
            if (waits[^1] > options.CrowdedWait && waiting > 0)
                return Refuse(buckets, buckets.Length, nameof(options.CrowdedWait), now);
            _waitingBySubnet[subnet] = waiting + 1;
            _waiting++;
            return new ServeAdmission(null, wait);
        }
    }

    /// <summary>Acquires tokens without waiting, for responses that end when the tokens run out.</summary>
    /// <param name="peer">The requesting peer.</param>
    /// <param name="address">The peer's address.</param>
    /// <param name="max">Tokens wanted, 1 or more.</param>
    /// <param name="retryAfter">If none are available, the time until one is.</param>
    /// <returns>Tokens acquired, 0 to <paramref name="max"/>.</returns>
    public int TakeUpTo(PeerId peer, IPAddress address, int max, out TimeSpan retryAfter)
    {
        lock (_lock)
        {
            TimeSpan now = time.GetElapsedTime(_start);
            TokenBucket[] buckets = Buckets(peer, address, now);
            int taken = Math.Min(max, buckets.Min(b => b.Available(now)));
            retryAfter = taken > 0 ? TimeSpan.Zero : buckets.Max(b => b.WaitFor(1, now));
            foreach (TokenBucket bucket in buckets) bucket.TryTake(taken, now);
            return taken;
        }
    }

    /// <summary>Returns unused tokens.</summary>
    public void Refund(PeerId peer, IPAddress address, int count)
    {
        if (count == 0) return;
        lock (_lock)
        {
            TimeSpan now = time.GetElapsedTime(_start);
            foreach (TokenBucket bucket in Buckets(peer, address, now)) bucket.Refund(count, now);
        }
    }

    /// <summary>Ends a wait, whether the request was served or not.</summary>
    public void WaitEnded(IPAddress address)
    {
        IPAddress subnet = AddressScope.Subnet(address);
        lock (_lock)
        {
            _waiting--;
            if (--_waitingBySubnet[subnet] == 0) _waitingBySubnet.Remove(subnet);
        }
    }

    /// <summary>The four buckets of a request, from the narrowest to the common one.</summary>
    private TokenBucket[] Buckets(PeerId peer, IPAddress address, TimeSpan now)
    {
        ServeOptions options = settings.CurrentValue;
        if (_tables.Rates != RatesOf(options)) _tables = new Tables(options, now);
        return
        [
            _tables.Peers.Get(peer, now), _tables.Hosts.Get(AddressScope.Host(address), now),
            _tables.Subnets.Get(AddressScope.Subnet(address), now), _tables.All,
        ];
    }

    private static (double, int, double, int) RatesOf(ServeOptions o) => (o.PeerRate, o.PeerBurst, o.TotalRate, o.TotalBurst);

    /// <summary>Rejects a request at no cost: tokens already taken from the earlier buckets are refunded.</summary>
    private static ServeAdmission Refuse(TokenBucket[] buckets, int taken, string limit, TimeSpan now)
    {
        for (int i = 0; i < taken; i++) buckets[i].Refund(1, now);
        return new ServeAdmission(limit, TimeSpan.Zero);
    }

    /// <summary>All buckets for one set of rates. When the rates change, all buckets start full again.</summary>
    private sealed class Tables(ServeOptions options, TimeSpan now)
    {
        public (double, int, double, int) Rates { get; } = RatesOf(options);

        public TokenBucket All { get; } = new(options.TotalRate, options.TotalBurst, now);

        public BucketTable<IPAddress> Subnets { get; } =
            new(options.PeerRate * options.SubnetFactor, options.PeerBurst * options.SubnetFactor, options.PeersMax);

        public BucketTable<IPAddress> Hosts { get; } =
            new(options.PeerRate * options.HostFactor, options.PeerBurst * options.HostFactor, options.PeersMax);

        public BucketTable<PeerId> Peers { get; } = new(options.PeerRate, options.PeerBurst, options.PeersMax);
    }
}
