using System.Diagnostics.CodeAnalysis;

namespace OpSync.Libp2p.Swarms;

/// <summary>Result of a dial.</summary>
/// <param name="Connection">The new or existing connection.</param>
/// <param name="Detail">Human-readable description of the failure.</param>
public sealed record DialResult(DialOutcome Outcome, ConnectionInfo? Connection, string? Detail)
{
    [MemberNotNullWhen(true, nameof(Connection))]
    public bool IsConnected => Outcome == DialOutcome.Connected;
}
