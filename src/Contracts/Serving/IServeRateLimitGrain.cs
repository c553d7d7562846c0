using Orleans.CodeGeneration;

namespace OpSync.Contracts.Serving;

/// <summary>
/// Cluster-wide rate limit for inbound requests: each peer has one token bucket, whichever silos it is connected to. Keyed by
/// <see cref="ServeRateLimitGrainKey"/>.
/// </summary>
/// <remarks>
/// Peers are sharded over a fixed number of grains, so that untrusted peers cannot make the cluster create more.
/// </remarks>
[Alias("opsync.IServeShareGrain"), Version(1)]
public interface IServeRateLimitGrain : IGrainWithIntegerKey
{
    /// <summary>Leases tokens from a peer's bucket to a silo, for use within a second. Unused tokens are not returned.</summary>
    [Alias("lease")]
    Task<ServeLease> Lease(ServeLeaseRequest request);
}

/// <summary>Builds keys of the grains that hold the buckets of peers.</summary>
public static class ServeRateLimitGrainKey
{
    /// <summary>Number of grains over which peers are sharded.</summary>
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

/// <summary>Requests tokens for a peer that the silo serves.</summary>
/// <param name="PeerId">Base58 peer id, as authenticated by its connection.</param>
/// <param name="Wanted">Tokens requested: at least 1, and at most the peer's allowance for one second.</param>
/// <param name="WaitMax">
/// If the bucket is empty, one token may be reserved in advance if it becomes available within this time.
/// </param>
/// <param name="Rate">Tokens per second per peer, from the silo's settings.</param>
/// <param name="Burst">Bucket capacity.</param>
[GenerateSerializer, Immutable, Alias("opsync.serve-lease-order")]
public sealed record ServeLeaseRequest(
    [property: Id(0)] string PeerId,
    [property: Id(1)] int Wanted,
    [property: Id(2)] TimeSpan WaitMax,
    [property: Id(3)] double Rate,
    [property: Id(4)] int Burst);

/// <summary>Result of a <see cref="ServeLeaseRequest"/>.</summary>
/// <param name="Granted">Tokens granted; 0 if none is available within the maximum wait.</param>
/// <param name="Wait">Delay before using the token, or before retrying if none was granted.</param>
[GenerateSerializer, Immutable, Alias("opsync.serve-lease")]
public sealed record ServeLease([property: Id(0)] int Granted, [property: Id(1)] TimeSpan Wait);
