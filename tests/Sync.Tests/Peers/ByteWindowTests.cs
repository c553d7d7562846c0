using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

/// <summary>The in-flight limit of an OpSync peer, through its policy.</summary>
public sealed class ByteWindowTests
{
    private const int Blocks = 32, Small = 18_000, Large = 130_000, BytesMax = 3 << 20;

    private static readonly PeerPolicyOptions Options =
        new() { Rate = 1e6, Burst = 100_000, LearnsRate = false, InFlightMax = Blocks, InFlightBytesMax = BytesMax };

    private TimeSpan _now;

    private DateTimeOffset Wall => DateTimeOffset.UnixEpoch + _now;

    [Theory]
    [InlineData(1_000, Blocks * ByteWindow.FactorMax)]
    [InlineData(Small, 160)]
    [InlineData(Large, Blocks)]
    [InlineData(2_000_000, Blocks)]
    public void Limit_grows_to_the_bytes(int size, int expected) => Assert.Equal(expected, Run(Create(), size));

    [Fact]
    public void Limit_shrinks_when_blocks_become_larger()
    {
        PeerPolicy policy = Create();
        Run(policy, Small);

        Assert.Equal(Blocks, Run(policy, Large, rounds: 2));
    }

    [Fact]
    public void Limit_stays_for_op_node_and_by_default()
    {
        Assert.Equal(Blocks, Run(Create(isOpSync: false), Small));
        Assert.Equal(Blocks, Run(Create(Options with { InFlightBytesMax = new PeerPolicyOptions().InFlightBytesMax }), Small));
    }

    [Fact]
    public void Each_additional_slot_needs_a_verified_block()
    {
        PeerPolicy policy = Create();
        Assert.Equal(Blocks, Run(policy, Small, areVerified: false));

        policy.CreditVerified(2 * Blocks, Wall);

        Assert.Equal(3 * Blocks, Run(policy, Small, areVerified: false));
    }

    [Fact]
    public void Limit_stays_within_the_rate_of_a_server_during_its_burst()
    {
        const int rate = 200, burst = 2 * rate;
        PeerPolicy policy = Create();

        for (int served = 0; served < burst;) served += Run(policy, 1_000, rounds: 1);

        Assert.InRange(policy.InFlightCeiling, Blocks, rate * 0.4);
    }

    [Fact]
    public void Limit_does_not_grow_for_a_slow_peer() => Assert.Equal(Blocks, Run(Create(), Small, milliseconds: 500));

    [Theory]
    [InlineData(FetchOutcome.Timeout, 50)]
    [InlineData(FetchOutcome.RateLimited, 50)]
    [InlineData(FetchOutcome.Malformed, 50)]
    [InlineData(FetchOutcome.Good, 1_100)]
    public void Fault_or_slow_response_ends_the_additional_slots(FetchOutcome outcome, int milliseconds)
    {
        PeerPolicy policy = Create();
        Run(policy, Small);

        policy.Report(new RequestResult(outcome, Small, TimeSpan.FromMilliseconds(milliseconds)), _now, Wall);

        Assert.Equal(Blocks, policy.InFlightCeiling);
        Assert.InRange(Run(policy, Small), 0, Blocks);
    }

    private PeerPolicy Create(PeerPolicyOptions? options = null, bool isOpSync = true)
    {
        PeerPolicy policy = new(options ?? Options, null, Wall, _now);
        policy.SetServesRuns(isOpSync);
        return policy;
    }

    /// <summary>Requests as many blocks as are granted in each round trip, and returns the last grant.</summary>
    private int Run(PeerPolicy policy, int size, int rounds = 60, int milliseconds = 50, bool areVerified = true)
    {
        TimeSpan roundTrip = TimeSpan.FromMilliseconds(milliseconds);
        int granted = 0;
        for (int round = 0; round < rounds; round++)
        {
            granted = policy.Admit(10_000, _now, Wall).Granted;
            _now += roundTrip;
            RequestResult result = new(FetchOutcome.Good, size, roundTrip, AwaitsVerification: true);
            for (int i = 0; i < granted; i++) policy.Report(result, _now, Wall);
            if (areVerified) policy.CreditVerified(granted, Wall);
        }

        return granted;
    }
}
