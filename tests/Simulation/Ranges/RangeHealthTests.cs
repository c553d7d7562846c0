using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Peers;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Checks G9 for posted ranges: a caller's mistake is a notice, and a fault of the service is a warning.</summary>
public sealed class RangeHealthTests
{
    private readonly HealthWatcher _health = new();

    private WorldPlan WatchedPlan => _health.AddTo(Plan with { Starting = PrunedWorld.AddPruning });

    private Incident[] Failures => [.. _health.Find(Conditions.RangeFailed)];

    [Theory]
    [InlineData(RangeState.AnchorMismatch)]
    [InlineData(RangeState.DoesNotAttach)]
    [InlineData(RangeState.DeadlinePassed)]
    public void Mistake_is_a_notice_that_names_its_owner_and_survives_a_restart_until_the_owner_withdraws(RangeState end)
    {
        GrainWorld world = Start(Honest() with { Lacks = static n => n == 500 });
        string id = world.Post(end switch
        {
            RangeState.AnchorMismatch => NewPost(401, 410, Nobodys),
            RangeState.DoesNotAttach => NewPost(401, 410) with { LowerLink = Id(400, Nobodys) },
            _ => NewPost(491, 510) with { Deadline = world.Now.AddSeconds(10) },
        });
        Assert.Equal(end, world.End(id).State);
        world.Until(() => Failures is not []);
        world.Restart();
        PassHealthy(world, seconds: 60);

        Assert.Contains("posted by team,", Assert.Single(Failures).Text, StringComparison.Ordinal);

        RangeCommand cancel = new(id, RangeAction.Cancel, "team");
        Assert.Equal(RangeCommandResult.Withdrawn, world.Wait(world.ChainGrain.ExecuteRangeCommand(cancel)));
        world.Restart();
        world.Pass(60);
        Assert.Empty(Failures);
    }

    [Fact]
    public void Failure_ends_when_other_ranges_have_stored_its_blocks()
    {
        GrainWorld world = Start(Honest());
        world.End(world.Post(NewPost(401, 420, Nobodys)));
        world.Completes(world.Post(NewPost(401, 410)));
        world.Pass(15);
        Assert.Single(Failures);

        world.Completes(world.Post(NewPost(411, 420)));
        world.Pass(15);

        Assert.Empty(Failures);
    }

    /// <summary>The peer has the anchor of a dead branch, but the canonical blocks below it.</summary>
    [Fact]
    public void Anchor_whose_ancestors_peers_contradict_is_a_notice()
    {
        GrainWorld world = Start(Honest(), Forked() with { Lacks = static n => n < 410 });
        world.Post(NewPost(401, 410, Other));

        PassHealthy(world, seconds: 150);

        Assert.Single(_health.Find(Conditions.RangeUnverified));
    }

    [Theory]
    [InlineData(StreamWorld.Tip + 5, "rangeUnverified")]
    [InlineData(500, "rangeStalled")]
    public void Anchor_that_no_peer_has_is_a_warning_only_if_its_height_exists(ulong last, string code)
    {
        StreamWorld streams = new(plan => _health.AddTo(plan) with { Peers = [Honest() with { Lacks = n => n == last }] });
        streams.World.Post(NewPost(last - 1, last));

        streams.Pass(90);

        Incident incident = Assert.Single(_health.Latest.Troubles, static i => i.Range is not null);
        Assert.Equal(code, incident.Code);
        Assert.Contains("posted by team,", incident.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Ranges_that_wait_for_their_turn_at_a_rate_limited_peer_open_no_incident()
    {
        PeerPolicyOptions limit = new() { Rate = 2, Burst = 2, LearnsRate = false };
        GrainWorld world = new(WatchedPlan with { Peers = [Honest()], PeerOptions = limit });
        for (ulong i = 0; i < 20; i++)
            world.Post(NewPost(1 + (100 * i), 100 + (100 * i)) with { Priority = i == 0 ? 100 : -100 });

        PassHealthy(world, seconds: 120);
    }

    private static RangePost NewPost(ulong first, ulong last, ulong fork = 0) =>
        NewRangePost(first, last, TrustRank.Caller, fork) with { Caller = "team" };

    private GrainWorld Start(params PeerPlan[] peers) => new(WatchedPlan with { Peers = peers });

    private void PassHealthy(GrainWorld world, int seconds)
    {
        for (int passed = 0; passed < seconds; passed += 5)
        {
            world.Pass(5);
            Assert.DoesNotContain(_health.Latest.Troubles, static i => i.Level > Severity.Notice);
        }
    }
}
