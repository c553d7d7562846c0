using OpSync.SimulationKit;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>Faulty trusted sources on a chain that runs at its real pace.</summary>
public sealed class BatchedChainTests
{
    private static readonly Dictionary<string, BatchedChainPlan> Cases = new()
    {
        ["missed hardfork, no gossip, one client rejects"] =
            new(1, SourceFault.MissedHardfork, GossipPath.None, HasRollupConfig: false, ClientsRejectDeadBranch: true),
        ["missed hardfork, gossip through the source, one client rejects"] =
            new(1, SourceFault.MissedHardfork, GossipPath.ThroughSource, HasRollupConfig: false, ClientsRejectDeadBranch: true),
        ["missed hardfork, no gossip, clients accept"] = new(1, SourceFault.MissedHardfork, GossipPath.None),
        ["missed hardfork, gossip"] = new(1, SourceFault.MissedHardfork, GossipPath.Peers, HasRollupConfig: false),
        ["recovery from a dead branch of 1,200 blocks"] = new(
            53, SourceFault.RejectedTransaction, GossipPath.None, BatchBlocks: 792, ClientsRejectDeadBranch: true, Depth: 200),
        ["rejected transaction"] = new(1, SourceFault.RejectedTransaction, GossipPath.Peers),
        ["outdated node behind a load balancer"] =
            new(1, SourceFault.MissedHardfork, GossipPath.Peers, IsLoadBalanced: true, HasRollupConfig: false),
        ["late node behind a load balancer"] = new(1, SourceFault.None, GossipPath.Peers, IsLoadBalanced: true),
        ["two sources lose L1"] = new(1, SourceFault.LostL1, GossipPath.None, Sources: 2),
        ["source of another chain"] = new(1, SourceFault.WrongChain, GossipPath.Peers),
        ["one of two sources is a batch behind"] =
            new(1, SourceFault.BatchBehind, GossipPath.Peers, Sources: 2),
        ["reorgs without a source"] = new(1, SourceFault.None, GossipPath.Peers, Sources: 0, Depth: 200, HasReorgs: true),
        ["peers are 6 s behind the source"] = new(1, SourceFault.None, GossipPath.None, PeerLag: 3),
        ["first start"] = new(1, SourceFault.None, GossipPath.Peers, BatchBlocks: 900),
    };

    /// <summary>A plan that causes each event. If a change to the simulation loses the event, find another seed.</summary>
    private static readonly Dictionary<BatchedChainEvent, BatchedChainPlan> Coincidences = new()
    {
        [BatchedChainEvent.SecondReorgDuringBackfill] = BatchedChainPlan.FromSeed(62),
        [BatchedChainEvent.L1ReorgDeeperThanGossip] = BatchedChainPlan.FromSeed(98),
        [BatchedChainEvent.LateNodeReportsReorgedBlock] = BatchedChainPlan.FromSeed(186),
        [BatchedChainEvent.DeadNodeOvertakesSafeHead] = BatchedChainPlan.FromSeed(279),
        [BatchedChainEvent.DeadNodeRespondsFirstAfterRestart] = BatchedChainPlan.FromSeed(1_123),
        [BatchedChainEvent.DeadNodeRespondsFirstDuringReorg] = BatchedChainPlan.FromSeed(888_094_855) with { IsSupernode = true },
        [BatchedChainEvent.ForeignNodeResponds] = BatchedChainPlan.FromSeed(335),
        [BatchedChainEvent.ForeignNodeRespondsDuringReorgBackfill] = BatchedChainPlan.FromSeed(30_081),
        [BatchedChainEvent.SecondReorgWhileAncestryIsUnknown] = BatchedChainPlan.FromSeed(15_770),
        [BatchedChainEvent.BatchDuringReorgBackfill] = BatchedChainPlan.FromSeed(13_111),
        [BatchedChainEvent.L1ReorgBeforeOnlySourceChangesChain] = BatchedChainPlan.FromSeed(16_169),
        [BatchedChainEvent.ReorgWithSlowPeers] = BatchedChainPlan.FromSeed(192) with { PeerLatency = 3 },
        [BatchedChainEvent.RepairWithLaggingPeers] = BatchedChainPlan.FromSeed(179) with { PeerLag = 3 },
        [BatchedChainEvent.GossipLostAfterL1Reorg] = BatchedChainPlan.WithSlowNetwork(51),
        [BatchedChainEvent.RestartDuringGossipGap] = BatchedChainPlan.WithSlowNetwork(214),
        [BatchedChainEvent.RestartRightAfterBatch] = BatchedChainPlan.FromSeed(504),
        [BatchedChainEvent.DeadNodeIsStuckWithSlowPeers] =
            BatchedChainPlan.FromSeed(110) with { IsSupernode = false, PeerLatency = 3 },
        [BatchedChainEvent.RepairOfBranchThatWasNeverStored] = BatchedChainPlan.FromSeed(3123),
    };

    public static TheoryData<BatchedChainEvent> Events => [.. Enum.GetValues<BatchedChainEvent>()];

    public static TheoryData<string> Names => [.. Cases.Keys];

    [Theory]
    [InlineData("missed hardfork, gossip")]
    [InlineData("missed hardfork, no gossip, clients accept")]
    [InlineData("reorgs without a source")]
    public void Heads_stay_canonical_and_recover_in_the_common_scenarios(string name) =>
        Heads_stay_canonical_and_recover_in_each_listed_trusted_source_fault_scenario(name);

    [Long]
    [Theory]
    [MemberData(nameof(Names))]
    public void Heads_stay_canonical_and_recover_in_each_listed_trusted_source_fault_scenario(string name)
    {
        string faults = new BatchedChainSimulation(Cases[name]).Run();
        Assert.True(faults.Length == 0, faults);
    }

    [Long]
    [Theory]
    [MemberData(nameof(Events))]
    public void Heads_stay_canonical_and_recover_after_each_rare_coincidence(BatchedChainEvent coincidence)
    {
        BatchedChainSimulation simulation = new(Coincidences[coincidence]);
        string faults = simulation.Run();
        Assert.Contains(coincidence, simulation.Events);
        Assert.True(faults.Length == 0, faults);
    }

    [Long]
    [Fact]
    public void Heads_with_a_random_source_fault_stay_canonical_and_recover()
    {
        string faults = SeedRun.Play(usual: 30, static seed =>
        {
            BatchedChainPlan plan = BatchedChainPlan.FromSeed(seed) with { IsSupernode = seed % 2 == 1 };
            string found = new BatchedChainSimulation(plan).Run();
            return found.Length == 0 ? null : $"{plan}: {found}";
        });
        Assert.True(faults.Length == 0, faults);
    }

    [Long]
    [Fact]
    public void Heads_with_slow_peers_and_a_random_load_balancer_stay_canonical_and_recover()
    {
        string faults = SeedRun.Play(usual: 30, static seed =>
        {
            BatchedChainPlan plan = BatchedChainPlan.WithSlowNetwork(seed);
            string found = new BatchedChainSimulation(plan).Run();
            return found.Length == 0 ? null : $"{plan}: {found}";
        });
        Assert.True(faults.Length == 0, faults);
    }
}
