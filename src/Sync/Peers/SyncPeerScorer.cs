namespace OpSync.Sync.Peers;

/// <summary>Scores a peer by its responses, as op-node's scorer of the same name does.</summary>
/// <remarks>
/// <code>
/// verdict             weight   counted   outcomes
/// valid response       +0.5       10     a good block
/// response error       -1          9     timeout, failed answer
/// rejected payload    -20         20     malformed bytes, or another block than the chain has
/// none                                   no such block, refusal for its rate, protocol not spoken, our own fault
/// </code>
/// Weights and limits are op-node's (op-node p2p/app_params.go). An error proves no malice, so it never counts towards a ban.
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

    /// <summary>The score without what proves no malice.</summary>
    public double ScoreForBan =>
        (counters[ScoreCounter.ValidResponses] * ValidResponseWeight) + (counters[ScoreCounter.RejectedPayloads] * RejectedPayloadWeight);

    /// <summary>The verdict on an outcome; null if it says nothing of the peer.</summary>
    public static ScoreCounter? CounterFor(FetchOutcome outcome) => outcome switch
    {
        FetchOutcome.Good => ScoreCounter.ValidResponses,
        FetchOutcome.Timeout or FetchOutcome.Failed => ScoreCounter.ResponseErrors,
        FetchOutcome.Malformed or FetchOutcome.HashMismatch => ScoreCounter.RejectedPayloads,
        FetchOutcome.NotFound or FetchOutcome.RateLimited or FetchOutcome.Unsupported or FetchOutcome.OurFault or FetchOutcome.NotAsked => null,
        _ => throw new ArgumentOutOfRangeException(nameof(outcome), outcome, "Not an outcome."),
    };

    /// <summary>True if the outcome proves a fault of the peer.</summary>
    public static bool IsRejected(FetchOutcome outcome) => CounterFor(outcome) == ScoreCounter.RejectedPayloads;

    /// <summary>Scores an outcome.</summary>
    /// <param name="outcome">What became of a request.</param>
    /// <param name="chainId">The chain by whose rules a payload was judged; 0 if that is not known.</param>
    /// <returns>What that added to the score.</returns>
    public double On(FetchOutcome outcome, ulong chainId) => CounterFor(outcome) switch
    {
        ScoreCounter.ValidResponses => OnValidResponse(),
        ScoreCounter.ResponseErrors => OnResponseError(),
        ScoreCounter.RejectedPayloads => OnRejectedPayload(chainId),
        _ => 0,
    };

    /// <summary>The peer gave a good block.</summary>
    public double OnValidResponse() => counters.Add(ScoreCounter.ValidResponses, ValidResponsesMax) * ValidResponseWeight;

    /// <summary>The peer gave no block, for a reason that proves no fault.</summary>
    public double OnResponseError() => counters.Add(ScoreCounter.ResponseErrors, ResponseErrorsMax) * ResponseErrorWeight;

    /// <summary>The peer gave a payload that is proven to be wrong.</summary>
    public double OnRejectedPayload(ulong chainId)
    {
        double added = counters.Add(ScoreCounter.RejectedPayloads, RejectedPayloadsMax);
        if (chainId != 0) counters.Attribute(chainId, added);
        return added * RejectedPayloadWeight;
    }

    /// <summary>Takes over what was persisted. Values out of bounds are cut.</summary>
    public void Restore(PeerState state)
    {
        counters[ScoreCounter.ValidResponses] = Within(state.Valid, ValidResponsesMax);
        counters[ScoreCounter.ResponseErrors] = Within(state.Errors, ResponseErrorsMax);
        counters[ScoreCounter.RejectedPayloads] = Within(state.Lies, RejectedPayloadsMax);
        counters.Restore(state.Rules);

        static double Within(double value, double max) => double.IsFinite(value) ? Math.Clamp(value, 0, max) : 0;
    }
}
