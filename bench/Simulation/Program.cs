using System.Globalization;
using OpSync.Bench.Simulation;
using OpSync.GrainSimulationKit;
using OpSync.GrainSimulationKit.WholeService;
using OpSync.SimulationKit.Fleet;
using OpSync.SimulationKit.Following;

CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
switch (args)
{
    case ["seeds", ..]:
        return RunSeeds(int.Parse(args[1]), args.Length > 2 ? int.Parse(args[2]) : 0, WorldRun.Fault);
    case ["followers", ..]:
        return RunSeeds(int.Parse(args[1]), args.Length > 2 ? int.Parse(args[2]) : 0, FollowRun.Fault);
    case ["turns", ..]:
        return RunSeeds(int.Parse(args[1]), args.Length > 2 ? int.Parse(args[2]) : 0, RollingRestartWorld.Fault);
    case ["seed", var name, _, ..] when Enum.TryParse(name, ignoreCase: true, out Preset preset):
        return ServiceSeeds.Explain(args[2..].Select(int.Parse), preset);
    case [var name, _, _, _, .. [] or ["short"]] when Enum.TryParse(name, ignoreCase: true, out Preset preset):
        return ServiceSeeds.Run(
            TimeSpan.FromSeconds(int.Parse(args[1])), int.Parse(args[2]), int.Parse(args[3]), preset, args is [.., "short"]);
    case ["follower", ..]:
        Console.WriteLine(FollowRun.Fault(FollowPlan.FromSeed(int.Parse(args[1])), int.Parse(args[2])) ?? "holds");
        return 0;
    case ["one", ..]:
        Console.WriteLine(WorldRun.Fault(int.Parse(args[1])) ?? "holds");
        return 0;
    case ["trace", ..]:
        PrintTrace(int.Parse(args[1]), int.Parse(args[2]));
        return 0;
    case ["times", ..]:
        return PrintTimes(int.Parse(args[1]));
    case ["figures"]:
        foreach (Figure figure in Figures.All()) Console.WriteLine(figure);
        return 0;
    case ["network", _, ..]:
        NetworkBenchmark.PrintStarts(int.Parse(args[1]), args.Length > 2 ? int.Parse(args[2]) : 1);
        return 0;
    case ["network-growth", _, _, ..]:
        int firstSeed = args is [_, _, _, not "baseline", ..] ? int.Parse(args[3]) : 1;
        NetworkBenchmark.PrintGrowth(int.Parse(args[1]), firstSeed, int.Parse(args[2]), isBaseline: args is [.., "baseline"]);
        return 0;
    default:
        Console.Error.WriteLine(
            "usage: seeds COUNT [FIRST] | one SEED | trace SEED EVENTS | times COUNT | figures"
                + " | network SEEDS [FIRST] | network-growth SEEDS HOURS [FIRST] [baseline]"
                + " | followers COUNT [FIRST] | follower SEED EVENTS | turns COUNT [FIRST]"
                + " | PRESET SECONDS THREADS FIRST [short] | seed PRESET SEED...\n"
                + "PRESET is service, nodes, fleet, drivers, outages or pair.");
        return 2;
}

static int RunSeeds(int count, int first, Func<int, string?> run)
{
    const int Slice = 1_000;
    int failed = 0;
    for (int done = 0; done < count; done += Slice)
    {
        int size = Math.Min(Slice, count - done), from = first + done;
        string?[] faults = new string?[size];
        Parallel.For(0, size, i => faults[i] = run(from + i)?.Split('\n')[0]);
        foreach (string fault in faults.OfType<string>())
        {
            failed++;
            Console.WriteLine(fault);
        }

        Console.WriteLine($"{done + size - failed} of {done + size} worlds hold");
    }

    return failed == 0 ? 0 : 1;
}

static int PrintTimes(int count)
{
    WorldPlan[] plans = [.. Enumerable.Range(0, int.MaxValue).Select(Plans.FromSeed).Where(IdealSchedule.IsDefined).Take(count)];
    SeedOutcome[] outcomes = new SeedOutcome[count];
    string?[] faults = new string?[count];
    Parallel.For(0, count, i => faults[i] = WorldRun.Run(plans[i], out outcomes[i]));
    foreach (string fault in faults.OfType<string>()) Console.WriteLine(fault.Split('\n')[0]);

    double[] ratios = [.. outcomes.Select(o => o.Took / o.IdealTime).Order()];
    double[] extra = [.. outcomes.Select(o => (o.Took - o.IdealTime).TotalSeconds).Order()];
    foreach (double share in new[] { 0.1, 0.5, 0.9, 0.95, 0.99, 0.999, 1 })
    {
        int at = Math.Min(count - 1, (int)(share * count));
        Console.WriteLine($"{share:0.000}: {ratios[at]:0.00} times the ideal, {extra[at]:0.0} s more");
    }

    const int Listed = 6;
    SeedOutcome[] over = [.. outcomes.Where(o => Over(o) > TimeSpan.Zero).OrderByDescending(Over)];
    foreach (double factor in new[] { 1.2, 1.3, 1.4 })
        Console.WriteLine($"{ratios.Count(r => r > factor)} worlds take more than {factor} times the ideal");
    Console.WriteLine($"{over.Length} worlds take more than {WorldRun.IdealFactor} times the ideal; the furthest beyond that:");
    foreach (SeedOutcome o in over.Take(Listed))
        Console.WriteLine(
            $"seed {o.Seed}: {o.Took.TotalSeconds:0.0} s, {o.IdealTime.TotalSeconds:0.0} s are ideal, "
            + $"{Over(o).TotalSeconds:0.0} s over");
    return 0;
}

static TimeSpan Over(SeedOutcome outcome) => outcome.Took - (WorldRun.IdealFactor * outcome.IdealTime);

static void PrintTrace(int seed, int events)
{
    GrainWorld world = new(Plans.FromSeed(seed), eventsKept: events);
    world.Run();
    Console.WriteLine(world.Trace);
    foreach (PeerRecord peer in world.Records) Console.WriteLine(peer);
}
