using OpSync.Modules.Fleet.PairRules;

namespace OpSync.Sync.Tests.Modules.Fleet.PairRules;

/// <summary>Tests an HA pair with clock skew and intermittent partitions.</summary>
public sealed class PairDecisionReplicaTests
{
    private readonly Service _a = new(TimeSpan.Zero), _b = new(TimeSpan.FromHours(-7));

    [Fact]
    public void Decision_on_one_instance_replicates_to_the_other()
    {
        _a.Decide("paused");
        Meet();
        Assert.Equal(("paused", "paused"), (_a.State, _b.State));
        _b.Decide("");
        Meet();
        Assert.Equal(("", ""), (_a.State, _b.State));
    }

    /// <summary>The clock of the instance that resumed the node is set back afterwards.</summary>
    [Fact]
    public void Node_resumed_during_a_partition_stays_resumed()
    {
        _a.Decide("paused");
        Meet();
        _b.Decide("");
        _b.Set(TimeSpan.FromHours(-100));
        Meet();
        Assert.Equal(("", ""), (_a.State, _b.State));
    }

    [Theory]
    [InlineData(60, "z", "a", "a")]
    [InlineData(1, "z", "a", "z")]   // too close to order, so both apply the same tie-break
    [InlineData(1, "", "a", "a")]
    public void Later_of_two_concurrent_decisions_wins_and_near_simultaneous_ones_use_a_tie_break(
        int seconds, string first, string then, string counts)
    {
        _a.Decide("b");
        Meet();
        _a.Decide(first);
        _a.Pass(seconds);
        _b.Pass(seconds);
        _b.Decide(then);
        Meet();
        Assert.Equal((counts, counts), (_a.State, _b.State));
    }

    [Theory]
    [InlineData("paused", "on")]
    [InlineData("on", "paused")]
    public void Later_command_wins_whatever_the_order_and_the_delays_of_the_messages(string first, string second)
    {
        Random random = new(7);
        for (int round = 0; round < 300; round++)
        {
            _a.Command(first);
            Pass(random.Next(7, 15));
            _b.Command(second);
            ExchangeWithDelays(random);
            Assert.Equal((second, second), (_a.State, _b.State));
        }
    }

    [Fact]
    public void Delayed_resume_never_ends_a_later_pause()
    {
        Random random = new(7);
        for (int round = 0; round < 300; round++)
        {
            _a.Command("on");
            Pass(random.Next(5));
            _b.Command("paused");
            ExchangeWithDelays(random);
            Assert.Equal(("paused", "paused"), (_a.State, _b.State));
        }
    }

    /// <summary>One instance is unreachable while the operator extends the pause.</summary>
    [Fact]
    public void Pause_that_expires_on_one_instance_does_not_end_a_longer_one_on_the_other()
    {
        _a.Decide("paused for an hour", seconds: 3_600);
        Meet();
        _a.Pass(1_800);
        _a.Decide("paused");
        _a.Pass(1_801);
        _b.Pass(3_601);
        _b.Decide("");   // as its timer does
        Meet();
        Assert.Equal(("paused", "paused"), (_a.State, _b.State));
    }

    [Fact]
    public void Early_resume_ends_a_timed_pause_on_both_instances()
    {
        _a.Decide("paused for an hour", seconds: 3_600);
        Meet();
        _b.Decide("");
        Meet();
        Assert.Equal(("", ""), (_a.State, _b.State));
    }

    /// <summary>Covers arbitrary ordering and lost messages.</summary>
    [Fact]
    public void Both_instances_converge_after_random_decisions_and_lost_messages()
    {
        Random random = new(7);
        for (int round = 0; round < 300; round++)
        {
            foreach (Service service in (Service[])[_a, _b])
            {
                if (random.Next(3) == 0) service.Decide(random.Next(2) == 0 ? "" : $"paused {random.Next(3)}");
            }

            int pause = random.Next(60);
            _a.Pass(pause);
            _b.Pass(pause);
            if (random.Next(2) == 0) _a.SyncTo(_b);
            if (random.Next(2) == 0) _b.SyncTo(_a);
        }

        Meet();
        Meet();
        Assert.Equal(_a.State, _b.State);
    }

    [Fact]
    public void Number_of_stored_decisions_is_bounded()
    {
        PairDecisionReplica replica = new([]);
        for (int n = 0; n < PairDecisionReplica.DecisionsMax + 10; n++)
            replica.RecordLocal($"{n}", "1", "paused", null, (Instant)DateTimeOffset.UnixEpoch);
        Assert.Equal(PairDecisionReplica.DecisionsMax, replica.All.Count);
    }

    private void Pass(int seconds)
    {
        _a.Pass(seconds);
        _b.Pass(seconds);
    }

    /// <summary>Two messages cross, and each is late or lost. The connection then recovers.</summary>
    private void ExchangeWithDelays(Random random)
    {
        Action[] deliveries = [_a.SendTo(_b), _b.SendTo(_a)];
        random.Shuffle(deliveries);
        foreach (Action deliver in deliveries)
        {
            Pass(random.Next(3));
            if (random.Next(3) > 0) deliver();
        }

        Meet();
        Meet();
    }

    private void Meet()
    {
        _a.SyncTo(_b);
        _b.SyncTo(_a);
    }

    private sealed class Service(TimeSpan clock)
    {
        private readonly PairDecisionReplica _replica = new([]);
        private DateTimeOffset _now = DateTimeOffset.UnixEpoch.AddYears(57) + clock;
        private int _mark;

        public string State { get; private set; } = "";

        private Instant Now => (Instant)_now;

        public void Set(TimeSpan by) => _now += by;

        public void Pass(int seconds) => _now += TimeSpan.FromSeconds(seconds);

        public void Decide(string state, int? seconds = null)
        {
            (State, _mark) = (state, _mark + 1);
            Look(seconds is { } length ? Now + TimeSpan.FromSeconds(length) : null);
        }

        public void Command(string state)
        {
            _replica.DecideCommand("n", state, end: null, Now);
            Apply();
        }

        public void SyncTo(Service other) => SendTo(other).Invoke();

        /// <summary>Returns the action that delivers the message.</summary>
        public Action SendTo(Service other)
        {
            PairDecision? sent = _replica.Find("n");
            Instant sentAt = Now;
            return () => other.Receive(sent, sentAt);
        }

        private void Receive(PairDecision? sent, Instant sentAt)
        {
            Look();
            if (sent is null) return;
            PairDecision seen = sent with
            {
                Own = sent.Others,
                Others = sent.Own,
                At = Now + (sent.At - sentAt),
                End = Now + (sent.End - sentAt),
            };
            if (_replica.Merge(seen)) Apply();
        }

        private void Apply()
        {
            State = _replica.Find("n")!.Value;
            _mark++;
            _replica.MarkApplied("n", $"{_mark}");
        }

        private void Look(Instant? end = null) => _replica.RecordLocal("n", $"{_mark}", State, end, Now);
    }
}
