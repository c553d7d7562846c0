using System.Diagnostics.CodeAnalysis;

namespace OpSync.Libp2p.Protocols.RequestResponse;

/// <summary>Result of a request.</summary>
/// <param name="Response">The response; the receiver disposes it.</param>
/// <param name="Protocol">The negotiated protocol ID, if any.</param>
public readonly record struct ExchangeResult(ExchangeOutcome Outcome, PooledResponse? Response, string? Protocol)
{
    /// <summary>Time to the first byte of the response; zero if none arrived.</summary>
    public TimeSpan FirstByteAfter { get; init; }

    /// <summary>From the start to the end.</summary>
    public TimeSpan Elapsed { get; init; }

    /// <summary>
    /// Part of <see cref="Elapsed"/> spent waiting for our own budget: a reset after a long wait may be our fault.
    /// </summary>
    public TimeSpan BudgetWait { get; init; }

    [MemberNotNullWhen(true, nameof(Response), nameof(Protocol))]
    public bool IsOk => Outcome == ExchangeOutcome.Ok;
}
