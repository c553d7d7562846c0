using OpSync.SimulationKit;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Heads.ForkChoice;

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
        ["second reorg during the backfill of the first"] = BatchedChainPlan.FromSeed(62),
        ["L1 reorg that is deeper than gossip"] = BatchedChainPlan.FromSeed(98),
        ["reorg that a late node behind a load balancer has not seen"] = BatchedChainPlan.FromSeed(186),
        ["dead node behind a load balancer overtakes the safe head"] = BatchedChainPlan.FromSeed(279),
        ["dead node behind a load balancer responds first after a restart"] = BatchedChainPlan.FromSeed(1_123),
        ["the same during an unsafe reorg"] = BatchedChainPlan.FromSeed(888_094_855) with { IsSupernode = true },
        ["node of another chain behind a load balancer"] = BatchedChainPlan.FromSeed(335),
        ["the same during the backfill of a reorg"] = BatchedChainPlan.FromSeed(30_081),
        ["second reorg while the ancestry of the first is being fetched"] = BatchedChainPlan.FromSeed(12_747),
        ["batch arrives during the backfill of a reorg"] = BatchedChainPlan.FromSeed(13_111),
        ["repaired source reports a safe head below its dead one"] = BatchedChainPlan.FromSeed(15_770),
        ["L1 reorg right before the only source changes its chain"] = BatchedChainPlan.FromSeed(16_169),
        ["peers are 6 s behind the source"] = new(1, SourceFault.None, GossipPath.None, PeerLag: 3),
        ["reorgs while peers need 6 s to respond"] = BatchedChainPlan.FromSeed(192) with { PeerLatency = 3 },
        ["recovery from a dead branch with lagging peers"] = BatchedChainPlan.FromSeed(179) with { PeerLag = 3 },
        ["lost gossip after an L1 reorg, with lagging peers"] = BatchedChainPlan.WithSlowNetwork(89),
        ["restart while gossip has a gap"] = BatchedChainPlan.WithSlowNetwork(214),
        ["crash right after a batch"] = BatchedChainPlan.FromSeed(504),
        ["stuck node behind a load balancer, with slow peers"] =
            BatchedChainPlan.FromSeed(110) with { IsSupernode = false, PeerLatency = 3 },
        ["upgraded node whose dead branch was never stored"] = BatchedChainPlan.FromSeed(3123),
        ["first start"] = new(1, SourceFault.None, GossipPath.Peers, BatchBlocks: 900),
    };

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
