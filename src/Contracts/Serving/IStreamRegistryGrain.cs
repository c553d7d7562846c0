using Orleans.CodeGeneration;

namespace OpSync.Contracts.Serving;

/// <summary>
/// Lists the open streams of a cluster's gateways, from their reports. A singleton that stores nothing, accessed through
/// <see cref="StreamRegistryGrainKey"/>.
/// </summary>
[Alias("opsync.IStreamRegistryGrain"), Version(1)]
public interface IStreamRegistryGrain : IGrainWithIntegerKey
{
    /// <summary>Replaces the streams of one gateway.</summary>
    /// <returns>The IDs of the streams that the gateway must end.</returns>
    [Alias("report")]
    Task<string[]> Report(GatewayStreams report);

    /// <summary>Returns a page of streams. A new activation first waits until every gateway has had time to report.</summary>
    [Alias("list")]
    Task<StreamReport[]> List(StreamListQuery query);

    /// <summary>Has a stream's gateway end it, and waits a few seconds for the confirmation.</summary>
    [Alias("end")]
    Task<StreamEndResult> End(string streamId);
}

/// <summary>All open streams of one gateway.</summary>
/// <param name="Process">Identifies the gateway's process, because gateways can share a host.</param>
/// <param name="Sequence">Increases with each report of the process, since reports can overtake each other.</param>
[GenerateSerializer, Immutable, Alias("opsync.gateway-streams")]
public sealed record GatewayStreams(
    [property: Id(0)] Guid Process, [property: Id(1)] long Sequence, [property: Id(2)] StreamReport[] Streams)
{
    /// <summary>Interval at which a gateway reports while it has streams.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(1);
}

/// <summary>Result of a request to end a stream.</summary>
public enum StreamEndResult : byte
{
    /// <summary>No such stream is open.</summary>
    NotFound = 0,

    /// <summary>The stream has ended.</summary>
    Ended = 1,

    /// <summary>Its gateway has not confirmed the end. The request stays in effect.</summary>
    Unconfirmed = 2,
}

/// <summary>Builds the reference to the <see cref="IStreamRegistryGrain"/>.</summary>
public static class StreamRegistryGrainKey
{
    /// <summary>Returns the registry of open streams.</summary>
    public static IStreamRegistryGrain GetStreamRegistry(this IGrainFactory grains) => grains.GetGrain<IStreamRegistryGrain>(0);
}
