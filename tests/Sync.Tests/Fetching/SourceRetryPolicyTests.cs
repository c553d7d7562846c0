using OpSync.Sync.Fetching;

namespace OpSync.Sync.Tests.Fetching;

public sealed class SourceRetryPolicyTests
{
    private static readonly SourceRetryOptions s_rules = new(TimeSpan.FromSeconds(1));

    [Fact]
    public void Each_further_source_has_twice_the_time_up_to_a_limit()
    {
        SourceRetryPolicy inquiry = new(s_rules with { DoublingsMax = 2, RetryRoundsMax = 1 });
        Assert.Equal([1, 2, 4, 4], Ask(inquiry, 4, FetchOutcome.Timeout));
        Assert.NotNull(inquiry.EndRound(default));
        Assert.Equal([2, 4], Ask(inquiry, 2, FetchOutcome.Timeout));
    }

    [Fact]
    public void Who_was_not_asked_counts_for_nobody()
    {
        SourceRetryPolicy inquiry = new(s_rules with { SourcesMax = 2, DoublingsMax = 4 });
        Assert.Equal([1, 1, 1], Ask(inquiry, 3, FetchOutcome.NotAsked));
        Assert.Equal([1, 2], Ask(inquiry, 5, FetchOutcome.NotFound));
    }

    [Theory]
    [InlineData(FetchOutcome.NotFound, false)]
    [InlineData(FetchOutcome.Unsupported, false)]
    [InlineData(FetchOutcome.RateLimited, true)]
    [InlineData(FetchOutcome.NotAsked, true)]
    [InlineData(FetchOutcome.OurFault, true)]
    public void All_are_asked_again_while_somebody_may_have_it_later(FetchOutcome outcome, bool isAgain)
    {
        SourceRetryPolicy inquiry = new(s_rules with { RetryRoundsMax = 2 });
        List<double> pauses = [];
        while (pauses.Count < 9)
        {
            Ask(inquiry, 1, outcome);
            if (inquiry.EndRound(default) is not { } pause) break;
            pauses.Add(pause.TotalSeconds);
        }

        Assert.Equal(isAgain ? [0.25, 0.5] : [], pauses);
    }

    [Fact]
    public void Nobody_is_asked_after_the_time_and_no_pause_passes_it()
    {
        SourceRetryPolicy inquiry = new(s_rules with { RetryRoundsMax = 9, TimeMax = TimeSpan.FromSeconds(10) });
        Assert.Equal(0.5, inquiry.Next(TimeSpan.FromSeconds(9.5))?.TotalSeconds);
        inquiry.AllowRetry();
        Assert.Equal(0.1, inquiry.EndRound(TimeSpan.FromSeconds(9.9))?.TotalSeconds ?? 0, 6);
        Assert.Null(inquiry.Next(TimeSpan.FromSeconds(10)));
        Assert.Null(inquiry.EndRound(TimeSpan.FromSeconds(10)));
    }

    /// <summary>Asks up to so many sources, and gives the seconds that each has.</summary>
    private static double[] Ask(SourceRetryPolicy inquiry, int count, FetchOutcome outcome)
    {
        List<double> limits = [];
        while (limits.Count < count && inquiry.Next(default) is { } limit)
        {
            limits.Add(limit.TotalSeconds);
            inquiry.OnFailure(outcome);
        }

        return [.. limits];
    }
}
