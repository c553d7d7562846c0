using Orleans.CodeGeneration;
using Orleans.Metadata;

namespace OpSync.Contracts.Monitoring;

/// <summary>Collects evidence that sidecars or load balancers get no health status. Implemented by the health monitor.</summary>
/// <remarks>A higher version of <see cref="IHealthMonitorGrain"/> would fail every call to a silo of 0.5.0.</remarks>
[Alias("opsync.IProbeMonitorGrain"), Version(1), DefaultGrainType("watch")]
public interface IProbeMonitorGrain : IGrainWithIntegerKey
{
    /// <summary>Reports the health requests that a gateway has received since its last report.</summary>
    [Alias("probes")]
    Task ReportProbes(ProbeReport report);

    /// <summary>Reports that DNS discovery has removed a node.</summary>
    [Alias("dns-removal")]
    Task ReportDnsRemoval(string node, ulong chainId);
}

/// <summary>The outcomes of health requests. Tokens appear only as fingerprints.</summary>
/// <param name="AcceptedTokens">The tokens of authorized requests.</param>
/// <param name="Rejected">The requests whose token was rejected.</param>
/// <param name="UnknownNodes">The names for which an authorized request found no node.</param>
[GenerateSerializer, Immutable, Alias("opsync.probe-report")]
public sealed record ProbeReport(
    [property: Id(0)] string[] AcceptedTokens, [property: Id(1)] RejectedProbe[] Rejected,
    [property: Id(2)] string[] UnknownNodes)
{
    /// <summary>
    /// The sender's own status, or null. It is part of this message because a silo of 0.6.0 skips an unknown member, but fails
    /// an unknown call.
    /// </summary>
    [Id(50)] public GatewayReport? Gateway { get; init; }
}

/// <summary>The node of a rejected health request, and the fingerprint of its token.</summary>
[GenerateSerializer, Immutable, Alias("opsync.rejected-probe")]
public sealed record RejectedProbe([property: Id(0)] string Node, [property: Id(1)] string Fingerprint);
