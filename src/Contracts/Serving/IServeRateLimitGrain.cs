using Orleans.CodeGeneration;

namespace OpSync.Contracts.Serving;

/// <summary>Limits what a peer may ask of all silos together: each peer has one token bucket, whichever silos it is connected to.
/// Keyed by <see cref="ServeRateLimitGrainKey"/>.</summary>
/// <remarks>A fixed number of these grains share all peers, so that strangers cannot make the cluster create more.</remarks>
[Alias("opsync.IServeShareGrain"), Version(1)]
public interface IServeRateLimitGrain : IGrainWithIntegerKey
{
    /// <summary>A silo takes tokens from a peer's bucket, to use them within a second. Unused ones are not given back.</summary>
    [Alias("lease")]
    Task<ServeLease> Lease(ServeLeaseRequest request);
}

/// <summary>Builds keys of the grains that hold the buckets of peers.</summary>
public static class ServeRateLimitGrainKey
{
    /// <summary>Number of grains that share all peers.</summary>
    public const int ShardCount = 16;

    /// <summary>The grain that holds a peer's bucket: the same in every process.</summary>
    /// <param name="peerId">Base58 peer id.</param>
    public static IServeRateLimitGrain GetServeRateLimit(this IGrainFactory grains, string peerId)
    {
        // FNV-1a; string.GetHashCode differs from process to process.
        uint hash = 2_166_136_261;
        foreach (char c in peerId) hash = (hash ^ c) * 16_777_619;
        return grains.GetGrain<IServeRateLimitGrain>(hash % ShardCount);
    }
}

/// <summary>Asks for tokens of a peer that the silo serves.</summary>
/// <param name="PeerId">Base58 peer id, as proven by its connection.</param>
/// <param name="Wanted">Tokens wanted, 1 or more; no more than the peer is granted in a second.</param>
/// <param name="WaitMax">If the bucket is empty, one token may be taken ahead of time, provided it is due within this
/// time.</param>
/// <param name="Rate">Tokens per second that the silo's settings grant a peer.</param>
/// <param name="Burst">Most tokens that the peer may save up.</param>
[GenerateSerializer, Immutable, Alias("opsync.serve-lease-order")]
public sealed record ServeLeaseRequest(
    [property: Id(0)] string PeerId,
    [property: Id(1)] int Wanted,
    [property: Id(2)] TimeSpan WaitMax,
    [property: Id(3)] double Rate,
    [property: Id(4)] int Burst);

/// <summary>The answer to a <see cref="ServeLeaseRequest"/>.</summary>
/// <param name="Granted">Tokens taken; 0 if there is none in time.</param>
/// <param name="Wait">How long to wait before the token is used. If none was granted: when to ask again.</param>
[GenerateSerializer, Immutable, Alias("opsync.serve-lease")]
public sealed record ServeLease([property: Id(0)] int Granted, [property: Id(1)] TimeSpan Wait);
