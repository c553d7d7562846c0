using OpSync.GrainSimulationKit.WholeService;
using OpSync.SimulationKit;
using OpSync.TestKit;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.Simulation.WholeService;

/// <summary>The presets of the whole service that concentrate on how nodes are driven.</summary>
public sealed class PresetTests
{
    [Theory]
    [InlineData(nameof(Preset.Nodes))]
    [InlineData(nameof(Preset.Fleet))]
    [InlineData(nameof(Preset.Drivers))]
    [InlineData(nameof(Preset.Outages))]
    [InlineData(nameof(Preset.Pair))]
    public void Invariants_hold_for_the_first_seed(string preset) => AssertNone(RunSeed(0, Enum.Parse<Preset>(preset)) ?? "");

    [Long]
    [Fact]
    public void Nodes_preset_keeps_the_invariants_whatever_the_seed() => Play(Preset.Nodes, seeds: 6);

    [Long]
    [Fact]
    public void Fleet_preset_keeps_the_invariants_whatever_the_seed() => Play(Preset.Fleet, seeds: 6);

    [Long]
    [Fact]
    public void Drivers_preset_keeps_the_invariants_whatever_the_seed() => Play(Preset.Drivers, seeds: 3);

    [Long]
    [Fact]
    public void Outages_preset_keeps_the_invariants_whatever_the_seed() => Play(Preset.Outages, seeds: 6);

    [Long]
    [Theory]
    [InlineData(41)]    // a client follows the safe head, and the standby's source is earlier
    [InlineData(67)]    // in EL sync, a payload takes longer than the block time
    [InlineData(336)]   // a client without peers is in EL sync, and its next block is not stored
    [InlineData(1030)]  // without heartbeats, both instances begin a slow call at once
    [InlineData(1051)]  // an op-node returns to a sole driver's lagging client
    [InlineData(1063)]  // a slow client causes a trial
    [InlineData(2135)]  // a sole driver's client with a running op-node changes its owner
    [InlineData(2145)]  // without heartbeats, both instances start at once beside a slow client
    [InlineData(3040)]  // an instance without its store has once begun EL sync, and claims the client again
    [InlineData(4196)]  // the owner changes twice after a failover from an unidentified driver
    [InlineData(4514)]  // an op-node returns to Nethermind, and the owner has restarted since it last ran
    [InlineData(5555)]  // an instance restarts gracefully while the other one cannot call it
    [InlineData(5717)]  // a client's op-node stops during a pause, and returns after two changes of the owner
    [InlineData(5770)]  // an op-node stops while both instances are down
    [InlineData(6090)]  // both instances start at once in a partition, with different safe heads
    [InlineData(7498)]  // only one instance reaches the last replica, which is no outage
    [InlineData(7902)]  // a restored client needs a backfill, and its owner has no store
    [InlineData(20021)]   // chainBehind opened although every block arrived
    [InlineData(30000)]   // an interrupted pause undid a resume that the other instance acknowledged 8 s later
    [InlineData(60005)]   // a poll hangs after its link has returned, and a partition then delays the tags
    public void Pair_seed_that_found_a_fault_holds(int seed) => Assert.Null(RunKnownSeed(seed, Preset.Pair));

    [Long]
    [Theory]
    [InlineData(20031)]   // op-reth reports a replaced block as finalized after it has left a dead branch
    [InlineData(40019)]   // after a crash, op-geth takes the tags of an update and ignores its head
    [InlineData(40035)]   // after a deep reorg, the first missing block has the height of a former safe head
    public void Nodes_seed_that_found_a_fault_holds(int seed) => Assert.Null(RunKnownSeed(seed, Preset.Nodes));

    [Long]
    [Theory]
    [InlineData(60028)]   // op-reth reaches the target of an abandoned EL sync during the first batch
    public void Fleet_seed_that_found_a_fault_holds(int seed) => Assert.Null(RunKnownSeed(seed, Preset.Fleet));

    [Long]
    [Fact]
    public void Pair_preset_keeps_the_invariants_whatever_the_seed() => Play(Preset.Pair, seeds: 20);

    [Theory]
    [InlineData(nameof(StoreOutage), null, 2)]
    [InlineData(nameof(StoreHung), null, 2)]
    [InlineData(nameof(DiskFull), null, 2)]
    [InlineData(nameof(HeadGrainDown), null, 2)]
    [InlineData(nameof(SiloIsolated), null, 12)]
    [InlineData(nameof(StoreHung), nameof(LostGossip), 3)]
    [InlineData(nameof(StoreHung), nameof(Crash), 6)]   // the clients are down for 3 s
    public void Clients_keep_advancing_during_an_outage(string outage, string? other, int stallMax)
    {
        List<ServiceEvent> events = [new(170, Enum.Parse<ServiceEventKind>(outage), 60)];
        if (other is nameof(LostGossip)) events.Add(new ServiceEvent(160, LostGossip, 80));
        if (other is nameof(Crash)) events.Add(new ServiceEvent(190, Crash, 3, Size: 2));
        ServiceWorld world = new(PresetPlans.OutageSetup([.. events]) with { Seconds = 260 });

        Assert.Empty(world.Run());
        Assert.InRange(world.Drivers.LongestStall.TotalSeconds, 0.5, stallMax);
        Assert.True(world.Heads.HighestFinalized > 0);
    }

    /// <summary>Shows that the simulated outage stops everything but the tip path.</summary>
    [Fact]
    public void Clients_without_gossip_stall_during_an_outage()
    {
        ServiceWorld world = new(PresetPlans.OutageSetup(new ServiceEvent(170, StoreOutage, 60)) with { HasGossip = false });

        Assert.Empty(world.Run());
        Assert.InRange(world.Drivers.LongestStall.TotalSeconds, 55, 100);
    }

    private static void Play(Preset preset, int seeds) => AssertNone(SeedRun.Play(seeds, seed => RunSeed(seed, preset)));

    private static string? RunSeed(int seed, Preset preset) => FailureReport.Of(PlanGenerator.FromSeed(seed, preset));

    private static string? RunKnownSeed(int seed, Preset preset) =>
        FailureReport.Of(PlanGenerator.FromSeed(seed, preset).Without(SourceSlow));

    private static void AssertNone(string failures) => Assert.True(failures.Length == 0, failures);
}
