using OpSync.GrainSimulationKit.PublicNetwork;

namespace OpSync.Bench.Simulation;

/// <summary>Measures peer selection on a simulated public network, in virtual time.</summary>
internal static class NetworkBenchmark
{
    private static readonly TimeSpan RunTime = TimeSpan.FromMinutes(10);

    public static void PrintStarts(int seeds, int first)
    {
        foreach (bool isBaseline in new[] { false, true })
        {
            StartResult[] runs =
                [.. Enumerable.Range(first, seeds).AsParallel().Select(seed => MeasureStart(seed, isBaseline))];
            Console.WriteLine(isBaseline ? "Peer selection of 0.3.0" : "This build");
            Print("first block, s (goal 60)", runs.Select(static r => Seconds(r.FirstBlock)));
            Print("three good mesh peers, s (goal 300)", runs.Select(static r => Seconds(r.Mesh)));
            Print("blocks missed after the first (goal 0)", runs.Select(static r => (double)r.Missed));
            Print("first block after a restart, s (goal 10)", runs.Select(static r => Seconds(r.Restart)));
        }

        static double Seconds(TimeSpan? time) => time?.TotalSeconds ?? double.PositiveInfinity;
    }

    /// <summary>Prints the medians of hourly samples, for each simulated day.</summary>
    public static void PrintGrowth(int seeds, int first, int hours, bool isBaseline)
    {
        HourResult[] samples =
            [.. Enumerable.Range(first, seeds).AsParallel().SelectMany(seed => MeasureHours(seed, hours, isBaseline))];
        foreach (var day in samples.GroupBy(static s => s.Hour / 24).OrderBy(static day => day.Key))
        {
            Console.WriteLine($"Day {day.Key + 1}: {day.Sum(static s => s.Missed)} blocks missed");
            Print("peer grains", day.Select(static s => (double)s.Grains));
            Print("peer rows", day.Select(static s => (double)s.Rows));
            Print("dials per hour", day.Select(static s => (double)s.Dials));
        }
    }

    private static StartResult MeasureStart(int seed, bool isBaseline)
    {
        using NetworkWorld world = new(seed) { IsBaseline = isBaseline, RunsDiscovery = true };
        world.AddPublicNodes();
        world.Start();
        TimeSpan end = world.Scheduler.Now + RunTime;
        TimeSpan? first = world.Run(RunTime, () => world.Swarm.BlocksReceived > 0);
        TimeSpan? mesh = first + world.Run(end - world.Scheduler.Now, () => world.HasGoodMesh);
        world.Run(end - world.Scheduler.Now);
        int missed = world.Swarm.BlocksMissed;
        world.Start();
        return new StartResult(first, mesh, missed, world.Run(RunTime, () => world.Swarm.BlocksReceived > 0));
    }

    private static IEnumerable<HourResult> MeasureHours(int seed, int hours, bool isBaseline)
    {
        using NetworkWorld world = new(seed) { IsBaseline = isBaseline };
        world.AddPublicNodes();
        world.Start();
        for (int hour = 0; hour < hours; hour++)
        {
            int dials = world.Swarm.Dials;
            int missed = world.Swarm.BlocksMissed;
            world.Run(TimeSpan.FromHours(1));
            yield return new HourResult(
                hour, world.PeerGrains, world.PeerRows, world.Swarm.Dials - dials, world.Swarm.BlocksMissed - missed);
        }
    }

    private static void Print(string name, IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        Console.WriteLine($"  {name,-42} median {sorted[sorted.Length / 2],8:0.#}   worst {sorted[^1],8:0.#}");
    }

    private sealed record StartResult(TimeSpan? FirstBlock, TimeSpan? Mesh, int Missed, TimeSpan? Restart);

    private sealed record HourResult(int Hour, int Grains, int Rows, int Dials, int Missed);
}
