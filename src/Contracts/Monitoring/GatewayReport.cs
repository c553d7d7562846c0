namespace OpSync.Contracts.Monitoring;

/// <summary>Status of a gateway of a cluster.</summary>
/// <remarks>Sent between grains and served as JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.gateway-report")]
public sealed record GatewayReport
{
    /// <summary>Interval at which each gateway reports.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(3);

    /// <summary>The gateway's host name.</summary>
    [Id(0)] public required string Name { get; init; }

    /// <summary>The first IP address and port on which it listens.</summary>
    [Id(1)] public required string Address { get; init; }

    /// <summary>Its version of OpSync.</summary>
    [Id(2)] public required string Version { get; init; }

    /// <summary>Responses that are streaming blocks, on the routes /stream and /blocks.</summary>
    [Id(3)] public required int OpenStreams { get; init; }
}
