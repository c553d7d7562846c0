using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.WholeService;
using OpSync.GrainSimulationKit.WholeService.Sources;
using OpSync.TestKit;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.Simulation.WholeService;

/// <summary>A team's instance, whose only trusted source is a cluster's gateway, infers finality from its status.</summary>
[Long]
public sealed class BehindGatewayTests
{
    /// <summary>The delays that <c>docs/guide/connect.md</c> states.</summary>
    private const int WaitSecondsMax = 20 * 60, FollowSecondsMax = 30;

    private static readonly ReplicaPlan Driven = new(NodeSetup.SoleDriver);

    [Fact]
    public void Instance_finalizes_through_reorgs_and_a_restart_of_the_cluster()
    {
        // A start just after a batch that misses an L1 epoch has a long wait.
        const int start = 130;
        ServiceEvent[] reorgs = [new(200, ServiceEventKind.Reorg, 0, Size: 5), new(250, L1Reorg, 0)];
        ServicePlan plan = new([Driven], reorgs) { Sources = [new(HasDatabase: true)], Seconds = 1_600 };

        Outcome run = Run(
            plan with { Events = [.. reorgs, new(400, Kill, 40)] }, plan with { Events = [.. reorgs, new(1, Kill, start - 1)] });

        AssertFollowsGateway(run, start);
    }

    [Fact]
    public void Instance_without_gossip_finalizes_behind_a_new_cluster_that_has_no_proof()
    {
        ServicePlan plan = new([Driven], []) { Seconds = 1_960 };

        Outcome run = Run(plan, plan with { HasGossip = false });

        AssertFollowsGateway(run, Enumerable.Range(0, plan.Seconds).First(t => run.Gateway.At(t)?.Finalized is not null));
    }

    /// <summary>The source reports an unsafe block as finalized when execution-layer sync ends. A reorg replaces it.</summary>
    [Fact]
    public void Mark_of_the_clusters_source_is_never_finalized()
    {
        ServiceEvent[] events = [new(200, SourceResync, 100) { Source = 0 }, new(216, ServiceEventKind.Reorg, 0, Size: 7)];
        ServicePlan plan = new([Driven], events) { Timing = ChainTiming.Devnet(2_000), Seconds = 700 };

        Outcome run = Run(plan, plan);

        Assert.True(run.Finalized[^1]?.Number > TrueChain.History + 150, $"Finality stopped at {run.Finalized[^1]}.");
    }

    /// <param name="start">The first second in which the instance ran and the gateway had a finalized head.</param>
    private static void AssertFollowsGateway(Outcome run, int start)
    {
        // The client begins with the finalized head of its snapshot, which OpSync did not send.
        BlockId? snapshot = run.Finalized[1];
        int caughtUp = Enumerable.Range(start, run.Finalized.Count - start).First(
            t => run.Finalized[t] != snapshot && run.Finalized[t] == run.Gateway.At(t)?.Finalized);
        int delay = run.FindLongestDelay(caughtUp);
        TestContext.Current.TestOutputHelper!.WriteLine(
            $"caught up with the gateway in second {caughtUp}, after {caughtUp - start} s; then at most {delay} s late");

        Assert.InRange(caughtUp - start, 0, WaitSecondsMax);
        Assert.InRange(delay, 0, FollowSecondsMax);
        Assert.NotEqual(run.Finalized[caughtUp], run.Finalized[^1]);
    }

    /// <summary>Runs both plans, and checks that neither finalizes a block too early or lowers a head without cause.</summary>
    private static Outcome Run(ServicePlan clusterPlan, ServicePlan teamPlan)
    {
        GatewayRecording gateway = new();
        ServiceWorld cluster = new(clusterPlan with { Deployment = Deployment.Cluster }) { Recording = gateway };
        Assert.Empty(cluster.Run());

        // The oracles for delays and alerts model the plan's sources, not a gateway, so they do not apply.
        ServiceWorld team = new(teamPlan) { Upstream = gateway };
        List<BlockId?> finalized = [null];
        team.SecondEnded += () => finalized.Add(team.Replicas[0].Model.Finalized);
        Assert.DoesNotContain(team.Run(), static v => v.Guarantee is "G1" or "G3" or "Exception");

        Assert.Equal(cluster.Chains[0].Tip, team.Chains[0].Tip);
        return new Outcome(gateway, finalized);
    }

    /// <param name="Finalized">The finalized head of the team's client, by second.</param>
    private sealed record Outcome(GatewayRecording Gateway, List<BlockId?> Finalized)
    {
        /// <summary>Returns the most consecutive seconds in which the client's finalized head was below the gateway's.</summary>
        public int FindLongestDelay(int since)
        {
            int longest = 0;
            int current = 0;
            for (int second = since; second < Finalized.Count; second++)
            {
                bool isBehind = (Finalized[second]?.Number ?? 0) < Gateway.At(second)?.Finalized?.Number;
                current = isBehind ? current + 1 : 0;
                longest = Math.Max(longest, current);
            }

            return longest;
        }
    }
}
