using OpSync.Sync.Fetching;

namespace OpSync.Sync.Tests.Fetching;

public sealed class SourceRetryPolicyTests
{
    private static readonly SourceRetryOptions Rules = new(TimeSpan.FromSeconds(1));

    [Fact]
    public void Timeout_doubles_with_each_data_source_that_times_out_up_to_a_limit()
    {
        SourceRetryPolicy inquiry = new(Rules with { DoublingsMax = 2, RetryRoundsMax = 1 });
        Assert.Equal([1, 2, 4, 4], Ask(inquiry, 4, FetchOutcome.Timeout));
        Assert.NotNull(inquiry.EndRound(default));
        Assert.Equal([2, 4], Ask(inquiry, 2, FetchOutcome.Timeout));
    }

    [Fact]
    public void Skipped_source_counts_toward_neither_the_source_limit_nor_the_timeout()
    {
        SourceRetryPolicy inquiry = new(Rules with { SourcesMax = 2, DoublingsMax = 4 });
        Assert.Equal([1, 1, 1], Ask(inquiry, 3, FetchOutcome.NotAsked));
        Assert.Equal([1, 2], Ask(inquiry, 5, FetchOutcome.NotFound));
    }

    [Theory]
    [InlineData(FetchOutcome.NotFound, false)]
    [InlineData(FetchOutcome.Unsupported, false)]
    [InlineData(FetchOutcome.RateLimited, true)]
    [InlineData(FetchOutcome.NotAsked, true)]
    [InlineData(FetchOutcome.OurFault, true)]
    public void Sources_are_retried_only_after_transient_outcomes(FetchOutcome outcome, bool isAgain)
    {
        SourceRetryPolicy inquiry = new(Rules with { RetryRoundsMax = 2 });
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
    public void No_request_or_backoff_extends_past_the_deadline()
    {
        SourceRetryPolicy inquiry = new(Rules with { RetryRoundsMax = 9, TimeMax = TimeSpan.FromSeconds(10) });
        Assert.Equal(0.5, inquiry.Next(TimeSpan.FromSeconds(9.5))?.TotalSeconds);
        inquiry.AllowRetry();
        Assert.Equal(0.1, inquiry.EndRound(TimeSpan.FromSeconds(9.9))?.TotalSeconds ?? 0, 6);
        Assert.Null(inquiry.Next(TimeSpan.FromSeconds(10)));
        Assert.Null(inquiry.EndRound(TimeSpan.FromSeconds(10)));
    }

    /// <summary>Queries up to the given number of sources and returns each timeout in seconds.</summary>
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
