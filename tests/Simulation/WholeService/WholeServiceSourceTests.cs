using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.WholeService;
using OpSync.GrainSimulationKit.WholeService.Sources;
using OpSync.TestKit;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.Simulation.WholeService;

/// <summary>The whole service with trusted sources that are late, stop deriving or restart.</summary>
public sealed class WholeServiceSourceTests
{
    private static readonly ReplicaPlan Driven = new(NodeSetup.SoleDriver);
    private static readonly ChainTiming Devnet = ChainTiming.Devnet(2_000);

    /// <summary>With the default timing, L1 includes a batch at 120 s and at 240 s.</summary>
    private static readonly Dictionary<string, ServicePlan> Plans = new()
    {
        ["op-node stops beside a source that is 3 minutes late"] = new([new(Driver: null)], [new(130, DeadOpNode, 200)])
        {
            Sources = [new(Confirmations: 15)],
            Seconds = 320,
        },
        ["switchover to an instance whose source has lost L1"] = new(
            [Driven],
            [
                new(10, GracefulRestart, 15) { Instance = 1 }, new(70, SourceLosesL1, 200) { Source = 1 },
                new(130, GracefulRestart, 200) { Instance = 0 },
            ])
        {
            Deployment = Deployment.Pair,
            Sources = [new() { Instance = 0 }, new() { Instance = 1 }],
            Seconds = 260,
        },
        ["slow restart of kona-node"] = new([Driven], [new(60, SourceRestart, 10) { Source = 0 }])
        {
            Sources = [new(SourceProgram.KonaNode)],
            Seconds = 220,
        },
        ["reorg of a light node's mark"] = new(
            [Driven], [new(60, SourceResync, 200) { Source = 0 }, new(76, ServiceEventKind.Reorg, 0, Size: 7)])
        {
            Sources = [new(SourceProgram.LightOpNode, HasDatabase: true)],
            Timing = Devnet,
            Seconds = 360,
        },
        ["only source that stops deriving"] = new([Driven], [new(30, SourceFrozen, 400) { Source = 0 }]) { Seconds = 340 },
    };

    public static TheoryData<string> PlanNames => [.. Plans.Keys];

    [Theory]
    [MemberData(nameof(PlanNames))]
    public void Fault_of_a_source_keeps_the_guarantees(string name)
    {
        string? failure = FailureReport.Of(Plans[name]);

        Assert.True(failure is null, failure);
    }

    [Long]
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_source_that_derives_slowly_has_its_warning_through_a_restart_of_OpSync(bool hasGossip)
    {
        ServiceEvent[] events = [new(30, SourceSlow, 1_100, Size: 2) { Source = 0 }, new(700, Kill, 20)];
        ServiceWorld world = new(new ServicePlan([Driven], events) { HasGossip = hasGossip, Seconds = 1_030 });

        Assert.Empty(world.Run());
        Assert.Equal("sourceLate", Assert.Single(world.Instances[0].Warnings).Code);
    }

    /// <summary>Shows that the responses and the stored payloads are complete enough for each kind of evidence.</summary>
    [Theory]
    [InlineData(nameof(SourceProgram.OpNode), true, true)]
    [InlineData(nameof(SourceProgram.OpNode), false, false)]
    [InlineData(nameof(SourceProgram.LightOpNode), true, false)]
    [InlineData(nameof(SourceProgram.KonaNode), false, false)]
    [InlineData(nameof(SourceProgram.OpSupernode), false, true)]
    public void Client_gets_the_finalized_head_soon_after_a_start_only_with_a_proof(string name, bool hasDatabase, bool hasProof)
    {
        SourcePlan source = new(Enum.Parse<SourceProgram>(name), hasDatabase);
        ServiceWorld world = new(new ServicePlan([Driven], [new(0, OldDatabase, 0)]) { Sources = [source], Seconds = 30 });

        Assert.Empty(world.Run());

        TrueChain chain = world.Chains[0];
        SourceReport report = Assert.Single(world.Instances[0].Process!.FindHeads(chain)!.Sources);
        Assert.False(report.LacksHardforkTimes);
        Assert.Equal(hasProof, report.HasProof);
        Assert.Equal(hasProof, world.Replicas[0].Model.Finalized == chain.Finalized);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Heads_that_trail_the_true_chain_fail_the_run(bool hasProof)
    {
        ServicePlan plan = new([Driven], []) { Sources = [new(HasDatabase: hasProof)], Timing = Devnet, Seconds = 200 };

        string[] rules = [.. new ServiceWorld(plan with { Sabotage = Sabotage.CachedStatus }).Run().Select(static v => v.Rule)];

        Assert.Empty(new ServiceWorld(plan).Run());
        Assert.Contains("an instance's safe head trails L1", rules);
        Assert.Contains("an instance's finalized head trails L1", rules);
    }

    [Fact]
    public void Safe_head_that_falls_after_a_reorg_of_unsafe_blocks_fails_the_run()
    {
        ServicePlan plan = new([Driven], [new(1, ServiceEventKind.Reorg, 0)]) { Seconds = 50, Sabotage = Sabotage.G3 };

        Assert.Contains(new ServiceWorld(plan).Run(), static v => v.Guarantee == "G3");
    }
}
