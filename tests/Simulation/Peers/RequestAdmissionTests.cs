using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.Sync.Peers;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Peers;

/// <summary>
/// Tests which requests the peer grain accepts and what it reports to the chain. Rate and share calculations are tested with
/// <c>PeerPolicy</c>.
/// </summary>
public sealed class RequestAdmissionTests
{
    [Theory]
    [InlineData("", 3, RefusalReason.None, "", true)]
    [InlineData("few tokens", 2, RefusalReason.RateLimited, "", true)]
    [InlineData("few at a time", 1, RefusalReason.InFlightFull, "", true)]
    [InlineData("slept", 3, RefusalReason.None, "", true)]   // no other activation took over meanwhile
    [InlineData("away", 0, RefusalReason.NotConnected, "cannot be reached", false)]
    [InlineData("other chain", 0, RefusalReason.Unsupported, "does not serve the chain", false)]
    [InlineData("blocked", 0, RefusalReason.Banned, "banned", false)]
    public void Peer_grain_accepts_fetches_up_to_its_rate_and_in_flight_limits_and_none_if_unusable(
        string how, int taken, RefusalReason reason, string problem, bool isUsable)
    {
        PeerPolicyOptions options = how == "few tokens" ? new() { Burst = 2 }
            : how == "few at a time" ? new() { InFlightStart = 1, InFlightMax = 1 } : new();
        PeerPlan peer = Honest("peer") with { Chains = how == "other chain" ? [11] : null };
        GrainWorld world = new(Plan with { Peers = [peer], PeerOptions = options });
        if (how == "away") world.Disturb(DisturbanceKind.Disconnect, "peer");
        if (how == "blocked") world.Wait(world.Grains.GetPeer("peer").Block(null));
        world.Pass(0.01);
        if (how == "slept") world.Time.Slept += TimeSpan.FromSeconds(6);

        FetchBatchResult answer = Fetch(world, 1, 2, 3);

        Assert.Equal((taken, reason, taken < 3), (answer.Accepted, answer.Reason, answer.RetryAfter > TimeSpan.Zero));
        Assert.Equal((taken, problem), (world.Peer("peer").InFlight, world.Peer("peer").Problem));
        Assert.Equal(["peer"], world.ChainReport.PeerIds);
        Assert.Equal(isUsable, world.ChainReport.UsablePeerIds is ["peer"]);
    }

    [Fact]
    public void Urgent_range_gets_available_capacity_before_a_long_range()
    {
        PeerPolicyOptions options = new() { Rate = 4, Burst = 1, LearnsRate = false, InFlightStart = 16 };
        GrainWorld world = new(Plan with { Peers = [Honest("peer")], PeerOptions = options });
        Assert.Equal((1, 0), (Ask("long", 0), Ask("urgent", 2)));
        world.Pass(0.25);
        Assert.Equal((0, 1), (Ask("long", 0), Ask("urgent", 2)));

        int Ask(string range, int priority) => world.Wait(world.Grains.GetPeer("peer").Fetch(
            Order(1, 2, 3) with { Range = new RangeKey(Scenario.ChainId, range, 1), Priority = priority })).Accepted;
    }

    [Fact]
    public void Outcomes_are_counted_by_kind_and_a_resent_batch_counts_once()
    {
        GrainWorld world = Start(Honest("peer"));
        FetchOutcome[] outcomes =
        [
            FetchOutcome.Good, FetchOutcome.Good, FetchOutcome.NotFound, FetchOutcome.RateLimited, FetchOutcome.Timeout,
            FetchOutcome.Failed, FetchOutcome.OurFault,
        ];
        Guid sender = Guid.NewGuid();
        CompletedRequest[] ends = [.. outcomes.Select(static o => new CompletedRequest(o, 100, TimeSpan.FromMilliseconds(1)))];

        foreach (long sequence in (long[])[5, 5, 4])
            world.Wait(world.Grains.GetPeer("peer").Report(new OutcomeBatch(ends, sender, sequence)));

        PeerReport report = world.Peer("peer");
        Assert.Equal(
            (2L, 1L, 1L, 1L, 1L, 0L, 0L),
            (report.Ok, report.NotFound, report.RateLimited, report.Timeouts, report.Failed, report.Malformed, report.Rejected));
        Assert.Equal(-1, report.Score, 0.1);   // two valid responses, two errors
        world.Wait(world.Grains.GetPeer("peer").Report(new OutcomeBatch(ends, sender, 6)));
        Assert.Equal(4, world.Peer("peer").Ok);
    }

    /// <summary>Notification 1,000,002 has reported the peer as usable.</summary>
    [Theory]
    [InlineData(1_000_003, true)]
    [InlineData(1_000_001, false)]   // arrived out of order
    [InlineData(1, true)]   // the clock of its silo was set back
    public void Peer_notification_is_applied_unless_a_newer_one_arrived_first(long sequence, bool isBelieved)
    {
        GrainWorld world = Start();
        world.Wait(world.ChainGrain.PeerChanged(new PeerAvailabilityUpdate("peer", true, 16, Sequence: 1_000_002)));
        world.Wait(world.ChainGrain.PeerChanged(new PeerAvailabilityUpdate("peer", false, 16, Sequence: sequence)));
        Assert.Equal(isBelieved, world.ChainReport.UsablePeerIds is []);
    }

    [Fact]
    public void Chain_is_notified_immediately_when_a_peer_changes_its_supported_chains()
    {
        GrainWorld world = Start(Honest("peer"));
        foreach (ulong[] chains in (ulong[][])[[11], [11, Scenario.ChainId]])
        {
            world.Record("peer").Plan = Honest("peer") with { Chains = chains };
            world.Links[new PeerKey("peer")].Change();
            world.Pass(0.01);
            Assert.Equal(chains.Length - 1, world.ChainReport.UsablePeerIds.Length);
        }
    }

    /// <summary>None of these grains would be reactivated without a call.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]   // a disconnected peer gets no requests
    public void Peer_is_used_again_after_its_grain_is_deactivated(bool wasAway, bool isChainGone)
    {
        GrainWorld world = Start(Honest("peer"));
        if (wasAway) world.Disturb(DisturbanceKind.Disconnect, "peer");
        world.Pass(1);
        world.Deactivate(world.Grains.GetPeer("peer"));
        if (isChainGone) world.Deactivate(world.ChainGrain);
        world.Record("peer").IsReachable = true;

        world.Completes(world.Post(NewRangePost(1, 50)));
    }

    [Fact]
    public void Added_peer_survives_a_kill_right_after_the_acknowledgment()
    {
        GrainWorld world = Start();
        world.Add(Honest("peer")).IsKnown = true;
        world.Restart();   // before the service learns the peer's address
        world.Wait(world.ChainGrain.AddPeer("peer", ["somewhere"], configured: false));

        world.Restart();

        world.Completes(world.Post(NewRangePost(1, 50)));
    }

    [Fact]
    public void Peer_survives_a_kill_after_its_chain_initially_failed_to_persist_it()
    {
        GrainWorld world = Start();
        world.Add(Honest("peer")).IsKnown = true;
        world.Restart();
        world.Disk.Unwritable.Add("chain");
        Task added = world.ChainGrain.AddPeer("peer", ["somewhere"], configured: false);
        world.Until(() => added.IsFaulted);
        world.Disk.Unwritable.Clear();
        world.Pass(15);

        world.Restart();

        world.Completes(world.Post(NewRangePost(1, 50)));
    }

    [Fact]
    public void Link_update_from_another_activation_epoch_is_ignored()
    {
        GrainWorld world = Start(Honest("peer"));
        LinkState away = new(false, "far away", false, [], "");
        Assert.Equal(1, world.Wait(world.Grains.GetPeer("peer").LinkChanged(away, epoch: 0)));
        Assert.True(world.Peer("peer").Connected);
    }

    [Fact]
    public void Peer_grain_resuming_from_a_process_pause_rejects_fetches_if_a_newer_activation_took_over()
    {
        GrainWorld world = Start(Honest("peer"));
        Assert.Equal(1, Fetch(world, 1).Accepted);
        world.Disk.Put(SimSilo.IdOf(world.Grains.GetPeer("peer")), 1, """{"Epoch":2}"""u8.ToArray());
        world.Time.Slept += TimeSpan.FromSeconds(6);

        FetchBatchResult answer = Fetch(world, 2);
        world.Pass(0.01);

        Assert.Equal((0, RefusalReason.NotConnected), (answer.Accepted, answer.Reason));
        Assert.Equal((1, 0), (world.Requests, world.Links.CountOpen(new PeerKey("peer"))));
    }

    private static FetchBatch Order(params ulong[] numbers) =>
        new(new RangeKey(Scenario.ChainId, "test", 1), [.. numbers.Select(static n => new BlockRequest(n, n, false, BlockSize))]);

    private static FetchBatchResult Fetch(GrainWorld world, params ulong[] numbers) =>
        world.Wait(world.Grains.GetPeer("peer").Fetch(Order(numbers)));
}
