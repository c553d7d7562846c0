using OpSync.Codec.OpStack;
using OpSync.SimulationKit;
using OpSync.SimulationKit.Following;

namespace OpSync.Simulation;

/// <summary>Worlds with gossip: several services follow one chain.</summary>
public sealed class FollowersTests
{
    [Fact]
    public void Followers_hold_whatever_the_seed()
    {
        string faults = SeedRun.Play(usual: 50, FollowRun.Fault);
        Assert.True(faults.Length == 0, faults);
    }

    [Fact]
    public void Followers_of_one_seed_are_one_run()
    {
        foreach (int seed in (int[])[1, 2, 3])
        {
            GossipWorld first = new(FollowPlan.FromSeed(seed)), second = new(FollowPlan.FromSeed(seed));
            first.Run();
            second.Run();
            Assert.Equal((first.Agenda.Steps, first.Trace.ToString()), (second.Agenda.Steps, second.Trace.ToString()));
        }
    }

    /// <summary>The checks are only worth something if they notice.</summary>
    [Fact]
    public void Block_for_which_nobody_vouches_is_noticed()
    {
        GossipWorld world = new(FollowPlan.FromSeed(1));
        L2BlockRef forged = world.Tree.Extend(world.Chain.Genesis);
        StoredChain store = world.Nodes[0].Store;
        Assert.Throws<SimulationException>(() => store.Append(forged.Id, forged.ParentHash, TrustRank.Signed));
    }

    /// <summary>The worlds test nothing of forgotten clients unless the word of those counts.</summary>
    [Fact]
    public void Two_clients_that_miss_an_upgrade_stop_their_service_below_it()
    {
        GossipWorld world = new(FollowPlan.FromSeed(1) with
        {
            Followers = [new FollowerPlan(Depth: 0, SourceLag: null, SafeLag: 0, Sources: 1, Clients: 2)],
            BlockTime = TimeSpan.FromSeconds(2),
            BlocksBefore = 100,
            Blocks = 400,
            Reorganised = 0,
            HasInvalid = false,
            HasOthers = false,
            DisturbedEvery = int.MaxValue,
        });
        foreach (FollowClient client in world.Nodes[0].Clients) client.Model.OutdatedFrom = 130;
        while (world.Agenda.TryStep(TimeSpan.FromMinutes(5)))
        {
        }

        Assert.Equal(129UL, world.Nodes[0].Record.ContiguousHead?.Number);
    }

    /// <summary>A store that looks at the height of a block alone lets branches mix.</summary>
    [Fact]
    public void Store_that_does_not_look_at_neighbours_is_noticed()
    {
        FollowPlan plan = FollowPlan.FromSeed(1) with { Reorganised = 0.05, ReorganisedMax = 20, Loss = 0.1 };
        GossipWorld world = new(plan);
        foreach (FollowNode node in world.Nodes) node.Store.IsCareless = true;
        Assert.Contains("does not descend from", Assert.Throws<SimulationException>(world.Run).Message, StringComparison.Ordinal);
    }
}
