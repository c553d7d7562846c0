using OpSync.Sync.Peers;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Peers;

/// <summary>Tests the request rate against a rate-limited provider, in virtual time.</summary>
public sealed class QuotaEstimatorTests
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
            $"{begun} in the first 10 s, then {used:P0}; limit {run.Limit:F1}, refused {run.Refused} of {run.Granted}";
        Assert.True(begun >= perSecond * 10 * 0.5, figures);
        Assert.True(used > 0.85, figures);
        Assert.True(run.Refused < run.Granted / 4, figures);
        Assert.True(Math.Abs(run.Limit!.Value - perSecond) < perSecond * 0.2, figures);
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
        Assert.Null(run.Limit);
        Assert.InRange(run.Requests, 5, 60);
        int before = run.Requests;
        run.For(TimeSpan.FromMinutes(1));
        Assert.InRange(run.Requests - before, 1, 30);
    }

    [Fact]
    public void Retry_after_is_honored()
    {
        Run run = new(new FakeTime(), new ProviderPlan(0, PlanRefusal.WholeRequest)) { RetryAfter = TimeSpan.FromSeconds(30) };
        run.For(TimeSpan.FromSeconds(1));
        int before = run.Requests;

        run.For(TimeSpan.FromSeconds(29));
        Assert.Equal(before, run.Requests);

        run.For(TimeSpan.FromSeconds(1));
        Assert.NotEqual(before, run.Requests);
    }

    [Fact]
    public void Limit_is_not_underestimated_after_a_quiet_time_in_which_only_the_tip_was_requested()
    {
        FakeTime time = new();
        Run run = new(time, new ProviderPlan(200, PlanRefusal.EachCall, time)) { Interval = TimeSpan.FromSeconds(1) };
        run.For(TimeSpan.FromMinutes(10));
        int before = run.Granted;

        run.Interval = null;
        run.For(TimeSpan.FromSeconds(5));

        Assert.InRange(run.Granted - before, 900, 1_200);
    }

    [Fact]
    public void Limit_is_forgotten_after_ten_minutes_without_a_rejection()
    {
        FakeTime time = new();
        Run run = new(time, new ProviderPlan(25, PlanRefusal.EachCall, time));
        run.For(TimeSpan.FromSeconds(5));
        run.Interval = TimeSpan.FromSeconds(1);

        run.For(TimeSpan.FromMinutes(9));
        Assert.NotNull(run.Limit);

        run.For(TimeSpan.FromMinutes(2));
        Assert.Null(run.Limit);
    }

    [Fact]
    public void Calls_beyond_the_admitted_ones_count_against_the_configured_rate()
    {
        FakeTime time = new();
        Run run = new(time, new ProviderPlan(1_000, PlanRefusal.EachCall, time), new RpcEndpointLimits { Rate = 30 })
        {
            CallsPerAdmitted = 3,
        };
        run.For(TimeSpan.FromSeconds(60));
        Assert.InRange(run.Granted, 1_700, 1_900);
    }

    [Fact]
    public void Average_call_rate_matches_the_configured_rate_when_the_provider_allows_more()
    {
        FakeTime time = new();
        Run run = new(time, new ProviderPlan(1_000, PlanRefusal.EachCall, time), new RpcEndpointLimits { Rate = 10 });
        Assert.Equal(10, run.Limit);
        run.For(TimeSpan.FromSeconds(60));
        Assert.InRange(run.Granted, 590, 611);
    }

    /// <summary>A caller with unlimited demand, unless it has an <see cref="Interval"/>.</summary>
    private sealed class Run(FakeTime time, ProviderPlan plan, RpcEndpointLimits? limits = null)
    {
        private readonly Queue<(TimeSpan Due, int Admitted, SentBatch Batch)> _open = new();
        private readonly CallMeter _meter = new(limits?.Rate);
        private readonly PeerPolicy _policy =
            new((limits ?? new RpcEndpointLimits()).Over(new PeerPolicyOptions()), null, default, TimeSpan.Zero);
        private TimeSpan _retryAt;

        /// <summary>The time between single calls.</summary>
        public TimeSpan? Interval { get; set; }

        public TimeSpan RetryAfter { get; init; }

        public int CallsPerAdmitted { get; init; } = 1;

        public double? Limit => Limits.Limit;

        public int Requests { get; private set; }

        public int Granted { get; private set; }

        public int Refused { get; private set; }

        private TimeSpan Now => TimeSpan.FromTicks(time.GetTimestamp());

        private ExecutionRateController Limits => _policy.Execution!;

        private SourceLoad Load => new(0, _open.Sum(static o => o.Admitted), _open.Sum(static o => o.Admitted));

        public void For(TimeSpan length)
        {
            for (TimeSpan end = Now + length; Now < end; time.Advance(TimeSpan.FromMilliseconds(5)))
            {
                while (_open.Count > 0 && _open.Peek().Due <= Now) Receive();
                while (Now >= _retryAt) Send();
            }
        }

        private void Receive()
        {
            (_, int admitted, SentBatch batch) = _open.Dequeue();
            _meter.Record(batch);
            if (batch.Refused < batch.Calls) Limits.OnCallsEnded(FetchOutcome.Good, admitted, Answer, false, Now);
            Limits.Settle(_meter.Take(), Load, Now);
            _meter.Limit = Limit;
        }

        private void Send()
        {
            int wanted = Interval is null ? Math.Min(_meter.BatchMax, Limits.BatchMaxOf(0)) : 1;
            RequestGrant grant = _policy.AdmitCalls(PeerRequester.Sole, wanted, 0, Load, Now, default);
            _retryAt = Now + (Interval ?? grant.RetryAfter);
            if (grant.Granted == 0) return;

            int calls = grant.Granted * CallsPerAdmitted;
            int refused = plan.Take([.. Enumerable.Repeat("eth_getBlockByNumber", calls)]).Count(static g => !g);
            Requests++;
            (Granted, Refused) = (Granted + calls - refused, Refused + refused);
            _open.Enqueue((Now + Answer, grant.Granted, new SentBatch(calls, Answer, refused, RetryAfter)));
        }
    }
}
