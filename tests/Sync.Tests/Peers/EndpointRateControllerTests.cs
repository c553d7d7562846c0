using OpSync.Sync.Peers;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Peers;

/// <summary>Tests the request rate against a rate-limited provider, in virtual time.</summary>
public sealed class EndpointRateControllerTests
{
    private static readonly TimeSpan Answer = TimeSpan.FromMilliseconds(60);

    [Theory]
    [InlineData(25, PlanRefusal.EachCall, 1)]
    [InlineData(25, PlanRefusal.WholeRequest, 1)]
    [InlineData(60, PlanRefusal.EachCall, 1)]
    [InlineData(60, PlanRefusal.WholeRequest, 1)]
    [InlineData(500, PlanRefusal.EachCall, 1)]
    [InlineData(500, PlanRefusal.WholeRequest, 1)]
    [InlineData(50, PlanRefusal.EachCall, 0.5)]
    [InlineData(50, PlanRefusal.WholeRequest, 0.5)]
    [InlineData(50, PlanRefusal.EachCall, 10)]
    [InlineData(50, PlanRefusal.WholeRequest, 10)]
    public void Provider_rate_limit_is_detected_within_seconds_and_utilized(
        double perSecond, PlanRefusal refusal, double burstSeconds)
    {
        FakeTime time = new();
        Run run = new(time, new ProviderPlan(perSecond, refusal, time) { BurstSeconds = burstSeconds });
        run.For(TimeSpan.FromSeconds(10));
        int begun = run.Granted;
        run.For(TimeSpan.FromSeconds(60));
        double used = (run.Granted - begun) / 60.0 / perSecond;
        string figures =
            $"{begun} in the first 10 s, then {used:P0}; limit {run.Pace.Limit:F1}, refused {run.Refused} of {run.Granted}";
        Assert.True(begun >= perSecond * 10 * 0.5, figures);
        Assert.True(used > 0.85, figures);
        Assert.True(run.Refused < run.Granted / 4, figures);
        Assert.True(Math.Abs(run.Pace.Limit!.Value - perSecond) < perSecond * 0.2, figures);
    }

    [Fact]
    public void Provider_that_allows_5_requests_a_second_serves_over_50_calls_a_second_through_batching()
    {
        FakeTime time = new();
        Run run = new(time, new ProviderPlan(5, PlanRefusal.WholeRequest, time) { CountsRequests = true });
        run.For(TimeSpan.FromSeconds(60));
        Assert.True(run.Granted > 60 * 50, $"{run.Granted} calls");
    }

    [Fact]
    public void Endpoint_that_rejects_everything_is_retried_with_backoff()
    {
        FakeTime time = new();
        Run run = new(time, new ProviderPlan(0, PlanRefusal.EachCall, time));
        run.For(TimeSpan.FromMinutes(1));
        Assert.Null(run.Pace.Limit);
        Assert.InRange(run.Requests, 5, 60);
        int before = run.Requests;
        run.For(TimeSpan.FromMinutes(1));
        Assert.InRange(run.Requests - before, 1, 30);
    }

    [Fact]
    public void Retry_after_is_honored()
    {
        EndpointRateController pace = new(new RpcEndpointLimits(), TimeSpan.Zero);
        pace.OnResponse(1, 1, TimeSpan.FromSeconds(30), TimeSpan.Zero, TimeSpan.FromSeconds(1));
        Assert.False(pace.TryReserve(1, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2), out TimeSpan wait));
        Assert.Equal(TimeSpan.FromSeconds(29), wait);
        Assert.True(pace.TryReserve(1, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(31), out _));
    }

    [Fact]
    public void Average_call_rate_matches_the_configured_rate_when_the_provider_allows_more()
    {
        FakeTime time = new();
        Run run = new(time, new ProviderPlan(1_000, PlanRefusal.EachCall, time), new RpcEndpointLimits { Rate = 10 });
        Assert.Equal(10, run.Pace.Limit);
        run.For(TimeSpan.FromSeconds(60));
        Assert.InRange(run.Granted, 590, 611);
    }

    /// <summary>A caller with unlimited demand.</summary>
    private sealed class Run(FakeTime time, ProviderPlan plan, RpcEndpointLimits? options = null)
    {
        private readonly PriorityQueue<(TimeSpan SentAt, int Calls, int Refused), TimeSpan> _answers = new();

        public EndpointRateController Pace { get; } = new(options ?? new RpcEndpointLimits(), TimeSpan.Zero);

        public int Requests { get; private set; }

        public int Granted { get; private set; }

        public int Refused { get; private set; }

        private TimeSpan Now => TimeSpan.FromTicks(time.GetTimestamp());

        public void For(TimeSpan length)
        {
            for (TimeSpan end = Now + length; Now < end; time.Advance(TimeSpan.FromMilliseconds(5)))
            {
                while (_answers.TryPeek(out (TimeSpan SentAt, int Calls, int Refused) answer, out TimeSpan due) && due <= Now)
                {
                    _answers.Dequeue();
                    Pace.OnResponse(answer.Calls, answer.Refused, TimeSpan.Zero, answer.SentAt, Now);
                }

                while (_answers.Count < 4 && Pace.TryReserve(Pace.CallsMax, TimeSpan.Zero, Now, out _))
                {
                    int calls = Pace.CallsMax;
                    int refused = plan.Take([.. Enumerable.Repeat("eth_getBlockByNumber", calls)]).Count(static g => !g);
                    Requests++;
                    (Granted, Refused) = (Granted + calls - refused, Refused + refused);
                    _answers.Enqueue((Now, calls, refused), Now + Answer);
                }
            }
        }
    }
}
