namespace OpSync.Contracts.Monitoring;

/// <summary>The outcomes of health requests. Tokens appear only as fingerprints.</summary>
/// <param name="AcceptedTokens">The tokens of authorized requests.</param>
/// <param name="Rejected">The requests whose token was rejected.</param>
/// <param name="UnknownNodes">The names for which an authorized request found no node.</param>
[GenerateSerializer, Immutable, Alias("opsync.probe-report")]
public sealed record ProbeReport(
    [property: Id(0)] string[] AcceptedTokens, [property: Id(1)] RejectedProbe[] Rejected,
    [property: Id(2)] string[] UnknownNodes);

/// <summary>The node of a rejected health request, and the fingerprint of its token.</summary>
[GenerateSerializer, Immutable, Alias("opsync.rejected-probe")]
public sealed record RejectedProbe([property: Id(0)] string Node, [property: Id(1)] string Fingerprint);
