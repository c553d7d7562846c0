using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

public sealed class SyncPeerScorerTests
{
    private readonly DecayingScoreCounters _counters = new();
    private readonly SyncPeerScorer _scorer;

    public SyncPeerScorerTests() => _scorer = new SyncPeerScorer(_counters);

    [Fact]
    public void Responses_are_scored_by_outcome()
    {
        Assert.Equal(0.5, _scorer.OnValidResponse());
        Assert.Equal(-1, _scorer.OnResponseError());
        Assert.Equal(-20, _scorer.OnRejectedPayload(chainId: 10));
        Assert.Equal(-20.5, _scorer.Score);
        Assert.Equal(-19.5, _scorer.ScoreForBan);
    }

    [Fact]
    public void Valid_responses_beyond_ten_do_not_raise_the_score()
    {
        for (int i = 0; i < 30; i++) _scorer.On(FetchOutcome.Good, chainId: 10);
        Assert.Equal(5, _scorer.Score);
    }

    [Theory]
    [InlineData(FetchOutcome.NotFound)]
    [InlineData(FetchOutcome.RateLimited)]
    [InlineData(FetchOutcome.Unsupported)]
    [InlineData(FetchOutcome.OurFault)]
    [InlineData(FetchOutcome.NotAsked)]
    public void Neutral_outcome_is_not_scored(FetchOutcome outcome)
    {
        Assert.Null(SyncPeerScorer.CounterFor(outcome));
        Assert.Equal(0, _scorer.On(outcome, chainId: 10));
    }

    [Fact]
    public void Rejected_payload_penalty_halves_over_time()
    {
        _scorer.OnRejectedPayload(chainId: 10);
        _counters.Decay(PeerPolicyOptions.MisbehaviorHalfLife);
        Assert.Equal(-10, _scorer.Score, 9);
    }

    [Fact]
    public void Changing_the_rules_of_one_chain_clears_only_the_penalties_incurred_on_that_chain()
    {
        _counters.SetRules(10, "wrong", out _);
        _counters.SetRules(8_453, "right", out _);
        _scorer.OnRejectedPayload(10);
        _scorer.OnRejectedPayload(8_453);
        Assert.Equal(1, _counters.SetRules(10, "corrected", out bool isFirst));
        Assert.False(isFirst);
        Assert.Equal(-20, _scorer.Score);
    }
}
