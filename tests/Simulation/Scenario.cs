using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.SimulationKit;
using OpSync.Sync.Peers;

namespace OpSync.Simulation;

/// <summary>Helpers for simulations of a single scenario.</summary>
internal static class Scenario
{
    public const ulong ChainId = 10;

    public static SimChain Chain { get; } = new(ChainId, _ => 20_000);

    public static PeerPlan Honest(string name, double seconds = 0.025) =>
        new() { Name = name, Latency = TimeSpan.FromSeconds(seconds), Jitter = 0 };

    /// <summary>A peer without server-side limits; only the local rate limit applies.</summary>
    public static PeerPlan Open(string name, double seconds = 0.025) => Honest(name, seconds) with { Limits = ServerLimits.None };

    public static PeerPlan Bad(string name, PeerBehavior manner) =>
        new() { Name = name, Manner = manner, Latency = TimeSpan.FromMilliseconds(5), Limits = ServerLimits.None };

    public static WorldPlan Plan(
        PeerPlan[] peers, ulong first = 1_000, ulong last = 1_100, params InjectedFault[] disturbances) =>
        new()
        {
            Seed = 1,
            Chains = [Chain],
            Peers = peers,
            Ranges = [new RangePlan { Id = "r0", Chain = ChainId, First = first, Last = last }],
            Disturbances = disturbances,
        };

    /// <summary>Raises the local rate limit, for scenarios in which rates are irrelevant.</summary>
    public static WorldPlan Unhurried(this WorldPlan plan) =>
        plan with { PeerOptions = new PeerPolicyOptions { Rate = 1_000, Burst = 1_000 } };

    public static InjectedFault At(double seconds, DisturbanceKind kind, string target = "") =>
        new(TimeSpan.FromSeconds(seconds), kind, target);

    /// <summary>Runs a plan to its end.</summary>
    public static GrainWorld Run(this WorldPlan plan)
    {
        GrainWorld world = new(plan);
        world.Run();
        return world;
    }

    public static double Seconds(this GrainWorld world) => world.Elapsed.TotalSeconds;

    /// <summary>Asserts that the range is complete and all its blocks are stored.</summary>
    public static void IsComplete(this GrainWorld world, string id = "r0")
    {
        RangeReport report = world.Range(id);
        Assert.True(report.State == RangeState.Complete, $"{report.State}, {report.StallText}\n{world.Trace}");
        SimChain chain = world.Plan.Chain(report.ChainId);
        for (ulong number = report.First; number <= report.Last; number++)
            Assert.Equal(chain.Hash(number), world.StoreOf(chain.Id).At(number)?.Hash);
    }

    /// <summary>
    /// Asserts that no peer was penalized for an invalid response. Timeouts and failures cost at most 9 points.
    /// </summary>
    public static void NobodySuffers(this GrainWorld world) => Assert.All(world.Records, r =>
    {
        PeerReport peer = world.Peer(r.Plan.Name);
        Assert.Equal((0, 0L, 0L, null), (r.Charges, peer.Rejected, peer.Malformed, peer.BannedUntil));
        Assert.True(peer.Score >= Checks.HonestScoreMin, $"{peer.PeerId}: {peer.Score}");
    });

    /// <summary>Asserts that the ranges left no in-flight requests, payloads or reserved memory.</summary>
    public static void IsClean(this GrainWorld world)
    {
        Assert.All(world.Records, r => Assert.Equal(0, world.Peer(r.Plan.Name).InFlight));
        Assert.Equal(0, world.Budget.Used);
    }
}
