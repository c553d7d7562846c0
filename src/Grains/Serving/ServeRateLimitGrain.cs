using OpSync.Contracts.Serving;
using OpSync.Sync.Peers;

namespace OpSync.Grains.Serving;

/// <summary>
/// Token buckets of the peers that the cluster serves. Held in memory only: a peer whose bucket is lost gets a full one.
/// </summary>
[GrainType("serveshare")]
internal sealed class ServeRateLimitGrain(TimeProvider time) : Grain, IServeRateLimitGrain
{
    /// <summary>Maximum number of peers per grain; the least recently used one is evicted first.</summary>
    private const int PeersMax = 4_096;

    private readonly long _start = time.GetTimestamp();
    private BucketTable<string>? _buckets;
    private (double Rate, int Burst) _limits;

    public Task<ServeLease> Lease(ServeLeaseRequest request)
    {
        // Silos have different settings only for a few minutes during a rollout, so resetting to full buckets is harmless.
        if (_buckets is null || _limits != (request.Rate, request.Burst))
        {
            _limits = (request.Rate, request.Burst);
            _buckets = new BucketTable<string>(request.Rate, request.Burst, PeersMax);
        }

        TimeSpan now = time.GetElapsedTime(_start);
        TokenBucket bucket = _buckets.Get(request.PeerId, now);
        int taken = Math.Min(bucket.Available(now), request.Wanted);
        if (taken > 0 && bucket.TryTake(taken, now)) return Task.FromResult(new ServeLease(taken, TimeSpan.Zero));
        return Task.FromResult(
            bucket.TryReserve(1, now, request.WaitMax, out TimeSpan wait) ? new ServeLease(1, wait) : new ServeLease(0, wait));
    }
}
