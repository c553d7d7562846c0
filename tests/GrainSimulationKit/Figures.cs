using System.Globalization;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Peers;
using OpSync.Sync.Ranges;

namespace OpSync.GrainSimulationKit;

/// <summary>Scheduler performance metrics in virtual time, which are identical on every machine.</summary>
internal static class Figures
{
    /// <summary>Returns all metrics in print order.</summary>
    public static IReadOnlyList<Figure> All() =>
    [
        PermittedShare(1),
        PermittedShare(5),
        PermittedShare(20),
        .. CursorWaits(),
        FetchedOverUsed(),
        BytesPeak(),
        LiarIsolated(PeerBehavior.Fork),
        LiarIsolated(PeerBehavior.HalfFork),
        LiarIsolated(PeerBehavior.Garbage),
        LiarIsolated(PeerBehavior.WrongNumber),
        LiarIsolated(PeerBehavior.NewerFork),
    ];

    /// <summary>
    /// Ratio of the blocks received in a minute to what op-node servers permit: a burst of 15 plus 4 per second each.
    /// </summary>
    /// <param name="peers">Total peers, including one malicious and one unresponsive. For 1, those two are additional.</param>
    public static Figure PermittedShare(int peers)
    {
        int honest = peers == 1 ? 1 : peers - 2;
        TimeSpan minute = TimeSpan.FromMinutes(1);
        List<PeerPlan> scriptedPeers =
        [
            .. Enumerable.Range(0, honest)
                .Select(i => new PeerPlan { Name = $"honest{i}", Latency = TimeSpan.FromMilliseconds(20 + (i * 7)) })
        ];
        scriptedPeers.Add(new PeerPlan { Name = "lying", Manner = PeerBehavior.Fork, Limits = ServerLimits.None });
        scriptedPeers.Add(new PeerPlan { Name = "dead", Manner = PeerBehavior.Silent });
        GrainWorld world = new(Plan(scriptedPeers, 20_000, blocks: honest * 300));
        world.Run(minute);
        double got = world.Records.Where(r => r.Plan.IsHonest).Sum(r => r.Blocks);
        return new Figure(
            $"share of the permitted rate, {honest} honest op-node servers, a faulty and a dead peer",
            got / (honest * (15 + (4 * minute.TotalSeconds))), 0.95, IsLeast: true);
    }

    /// <summary>
    /// Measures the p99 cursor wait in round trips when a tenth of the responses take 20 times as long, and the share of hedged
    /// requests.
    /// </summary>
    public static IReadOnlyList<Figure> CursorWaits()
    {
        List<PeerPlan> scriptedPeers =
        [
            .. Enumerable.Range(0, 10).Select(i => new PeerPlan
            {
                Name = $"p{i}",
                Latency = TimeSpan.FromMilliseconds(50),
                Limits = ServerLimits.None,
                SlowShare = 0.1,
                SlowFactor = 20,
            }),
        ];
        const int Blocks = 5_000;
        WorldPlan plan =
            Plan(scriptedPeers, 20_000, Blocks) with { PeerOptions = new PeerPolicyOptions { Rate = 20, Burst = 16 } };
        GrainWorld[] worlds =
            [.. Enumerable.Range(1, 4).Select(seed => new GrainWorld(plan with { Seed = seed }, keepsCursorWaits: true))];
        foreach (GrainWorld world in worlds) world.Run();
        TimeSpan[] waits = [.. worlds.SelectMany(static w => w.Checks.CursorWaits).Order()];
        TimeSpan[] stalls = [.. waits.Where(w => w > TimeSpan.Zero)];
        double roundTrip = 2 * scriptedPeers[0].Latency.TotalSeconds * (1 + (scriptedPeers[0].Jitter / 2));
        RangeReport[] ends = [.. worlds.Select(static w => w.Poster.Ask("r0"))];
        return
        [
            new Figure(
                "slowest 1 % of heights: wait for each at the cursor over the median round trip, 10 % of answers 20 times slow",
                waits[(int)(waits.Length * 0.99)].TotalSeconds / roundTrip, 2),
            new Figure(
                "slowest 1 % of stalls alone, in the same run: with calls, batches and ticks",
                stalls[(int)(stalls.Length * 0.99)].TotalSeconds / roundTrip, 3.25),
            new Figure(
                "second copies over requests, in the same run",
                (double)ends.Sum(static e => e.Copies) / ends.Sum(static e => e.Requests), 0.05),
        ];
    }

    /// <summary>Ratio of bytes received to bytes stored, with a mix of peers.</summary>
    public static Figure FetchedOverUsed()
    {
        List<PeerPlan> scriptedPeers =
        [
            .. Enumerable.Range(0, 6).Select(
                i => new PeerPlan { Name = $"honest{i}", Latency = TimeSpan.FromMilliseconds(20 + (i * 15)), SlowShare = 0.05 }),
            new PeerPlan { Name = "half lying", Manner = PeerBehavior.HalfFork },
            new PeerPlan { Name = "silent", Manner = PeerBehavior.Silent },
            new PeerPlan { Name = "failing", Manner = PeerBehavior.Failing },
        ];
        GrainWorld world = new(Plan(scriptedPeers, 20_000, blocks: 1_500));
        world.Run();
        return new Figure(
            "bytes fetched over bytes used, 6 honest peers, one that lies by halves, one silent, one failing",
            (double)world.BytesFetched / world.BytesStored, 1.05);
    }

    /// <summary>Ratio of peak reserved bytes to the budget, when block sizes jump by a factor of 100.</summary>
    public static Figure BytesPeak()
    {
        List<PeerPlan> scriptedPeers =
        [
            .. Enumerable.Range(0, 8)
                .Select(i => new PeerPlan { Name = $"p{i}", Limits = ServerLimits.None, BytesPerSecond = 20e6 })
        ];
        SimChain chain = new(10, number => number / 50 % 2 == 0 ? 20_000 : 2_000_000);
        WorldPlan plan = Plan(scriptedPeers, 20_000, blocks: 800) with
        {
            Chains = [chain],
            Budget = 32L << 20,
            PeerOptions = new PeerPolicyOptions { Rate = 50, Burst = 50 },
        };
        GrainWorld world = new(plan);
        world.Run();
        if (!world.Poster.IsDone) throw new SimulationException("The range of jumping sizes did not end.");
        return new Figure(
            "most bytes accounted over the cap, sizes jumping between 20 kB and 2 MB, cap 32 MiB",
            (double)world.BytesPeak / plan.Budget, 1);
    }

    /// <summary>Number of invalid responses from an otherwise attractive peer before it is isolated.</summary>
    public static Figure LiarIsolated(PeerBehavior manner)
    {
        List<PeerPlan> scriptedPeers =
        [
            .. Enumerable.Range(0, 3).Select(i => new PeerPlan { Name = $"honest{i}" }),
            new PeerPlan { Name = "lying", Manner = manner, Latency = TimeSpan.FromMilliseconds(5), Limits = ServerLimits.None },
        ];
        GrainWorld world = new(Plan(scriptedPeers, 20_000, blocks: 600));
        world.Run();
        PeerRecord malicious = world.Record("lying");
        return new Figure($"bad answers of a peer ({manner}) until it is isolated", malicious.BadUntilAside, 3);
    }

    private static WorldPlan Plan(IReadOnlyList<PeerPlan> scriptedPeers, int size, int blocks) => new()
    {
        Seed = 1,
        Chains = [new SimChain(10, _ => size)],
        Peers = scriptedPeers,
        Ranges = [new RangePlan { Id = "r0", Chain = 10, First = 1_000, Last = 999 + (ulong)blocks }],
        RangeOptions = new RangeSyncOptions(),
    };
}

/// <summary>A metric and its target.</summary>
/// <param name="What">What was measured.</param>
/// <param name="Value">The result.</param>
/// <param name="Goal">The target.</param>
/// <param name="IsLeast">True if the target is a minimum, false if it is a maximum.</param>
internal sealed record Figure(string What, double Value, double Goal, bool IsLeast = false)
{
    public bool IsReached => IsLeast ? Value >= Goal : Value <= Goal;

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Value,7:0.000}  ({(IsLeast ? "at least" : "at most")} {Goal}: {(IsReached ? "reached" : "MISSED")})  {What}");
}
