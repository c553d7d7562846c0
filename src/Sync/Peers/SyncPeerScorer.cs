namespace OpSync.Sync.Peers;

/// <summary>Scores a peer by its responses, like op-node's scorer of the same name.</summary>
/// <remarks>
/// <code>
/// counter             weight   cap   outcomes
/// valid response       +0.5     10   a good block
/// response error       -1        9   timeout, failed response
/// rejected payload    -20       20   malformed bytes, or a block that conflicts with the chain
/// none                               not found, rate limited, unsupported protocol, local fault
/// </code>
/// The weights and caps are op-node's (op-node p2p/app_params.go). An error does not prove misbehavior, so it never counts toward
/// a ban.
/// </remarks>
internal sealed class SyncPeerScorer(DecayingScoreCounters counters)
{
    private const double ValidResponseWeight = 0.5;
    private const double ResponseErrorWeight = -1;
    private const double RejectedPayloadWeight = -20;

    private const double ValidResponsesMax = 10;
    private const double ResponseErrorsMax = 9;
    private const double RejectedPayloadsMax = 20;

    /// <summary>The score now.</summary>
    public double Score => ScoreForBan + (counters[ScoreCounter.ResponseErrors] * ResponseErrorWeight);

    /// <summary>The score without response errors, which do not prove misbehavior.</summary>
    public double ScoreForBan =>
        (counters[ScoreCounter.ValidResponses] * ValidResponseWeight)
        + (counters[ScoreCounter.RejectedPayloads] * RejectedPayloadWeight);

    /// <summary>Returns the counter for an outcome; null if the outcome does not affect the score.</summary>
    public static ScoreCounter? CounterFor(FetchOutcome outcome) => outcome switch
    {
        FetchOutcome.Good => ScoreCounter.ValidResponses,
        FetchOutcome.Timeout or FetchOutcome.Failed => ScoreCounter.ResponseErrors,
        FetchOutcome.Malformed or FetchOutcome.HashMismatch => ScoreCounter.RejectedPayloads,
        FetchOutcome.NotFound or FetchOutcome.RateLimited or FetchOutcome.Unsupported
        or FetchOutcome.OurFault or FetchOutcome.NotAsked =>
            null,
        _ => throw new ArgumentOutOfRangeException(nameof(outcome), outcome, "Not an outcome."),
    };

    /// <summary>True if the outcome proves a fault of the peer.</summary>
    public static bool IsRejected(FetchOutcome outcome) => CounterFor(outcome) == ScoreCounter.RejectedPayloads;

    /// <summary>Scores an outcome.</summary>
    /// <param name="outcome">The outcome of a request.</param>
    /// <param name="chainId">The chain whose rules were used to validate the payload; 0 if unknown.</param>
    /// <returns>The change in score.</returns>
    public double On(FetchOutcome outcome, ulong chainId) => CounterFor(outcome) switch
    {
        ScoreCounter.ValidResponses => OnValidResponse(),
        ScoreCounter.ResponseErrors => OnResponseError(),
        ScoreCounter.RejectedPayloads => OnRejectedPayload(chainId),
        _ => 0,
    };

    /// <summary>Scores a good block.</summary>
    public double OnValidResponse() => counters.Add(ScoreCounter.ValidResponses, ValidResponsesMax) * ValidResponseWeight;

    /// <summary>Scores a failed request that does not prove misbehavior.</summary>
    public double OnResponseError() => counters.Add(ScoreCounter.ResponseErrors, ResponseErrorsMax) * ResponseErrorWeight;

    /// <summary>Scores a payload that is proven to be invalid.</summary>
    public double OnRejectedPayload(ulong chainId)
    {
        double added = counters.Add(ScoreCounter.RejectedPayloads, RejectedPayloadsMax);
        if (chainId != 0) counters.Attribute(chainId, added);
        return added * RejectedPayloadWeight;
    }

    /// <summary>Restores the persisted counters. Out-of-range values are clamped.</summary>
    public void Restore(PeerState state)
    {
        counters[ScoreCounter.ValidResponses] = Within(state.Valid, ValidResponsesMax);
        counters[ScoreCounter.ResponseErrors] = Within(state.Errors, ResponseErrorsMax);
        counters[ScoreCounter.RejectedPayloads] = Within(state.Lies, RejectedPayloadsMax);
        counters.Restore(state.Rules);

        static double Within(double value, double max) => double.IsFinite(value) ? Math.Clamp(value, 0, max) : 0;
    }
}
