using OpSync.Bench.Processes;
using OpSync.Bench.Processes.CatchUp;
using OpSync.Bench.Processes.ManyChains;
using OpSync.Bench.Processes.Scale;

// A silo in its own process receives 30 kB blocks from a sequencer and relays them to the other peers in its mesh.
// With clients, blocks are 60 kB and the silo also drives the clients.
const string Usage = """
    usage: compare [SECONDS [CLIENTS...]]   all modes, by default for 25 s each with 40 and 400 clients
           median RUNS SECONDS BLOCK-MILLISECONDS CLIENTS [DLL]   medians of all modes but failover; DLL is another build
           [MODE] CHAINS BLOCK-MILLISECONDS SECONDS PEERS [CLIENTS [WORK]], such as 1 200 60 8, or plain 1 200 60 1 40
           catch-up RUNS CLIENTS KILOBYTES LAG WORK sqlite|postgres [OPSYNC...]   a lagging fleet, such as 5 400 60 600 0 sqlite
           chains CHAINS SILOS,... BLOCK-SECONDS SECONDS CONTAINER-MIB [OPSYNC...]   a cluster, such as 12 1,3 2 20 512
           soak CHAINS BLOCK-SECONDS MINUTES CONTAINER-MIB [OPSYNC]   with receipts and pruning, such as 100 2 60 1024
           scale RUNS [GROUP,...|all] OPSYNC [OPSYNC]   compares published programs; the groups are
               streams, followers, backfill, tip, restart, sqlite, distant, endpoint, gzip, indexer,
               scaling, cpu, formats, start, busy, idle, and rpc or its rows:
               calls, quota, slow, poller, far, logs, raw, receipts, range and clusterRange
           memory BLOCKS,... [OPSYNC]   memory after streaming this many small blocks, such as 100000,1000000
           locks CHAINS DAYS [OPSYNC...]   locks per query with many partitions, such as 12 365
    modes:
      default   the clients have no other driver, which the silo has to detect
      sole      the clients have "driver": "opsync"
      failover  the clients have their own driver, which stops during the warm-up
      plain     a minimal program makes the same two calls per block instead of a silo
      verifying the same program, but it receives each block by gossip, verifies it and checks for VALID
    """;
switch (args)
{
    case [MeasuredProcess.Command, string mode, string directory, .. string[] load]:
        return Enum.Parse<Mode>(mode) switch
        {
            Mode.Plain => await PlainRun.RunAsync(),
            Mode.Verifying => await VerifyingRun.RunAsync(Load.Parse(load)),
            var silo => await SiloRun.RunAsync(Load.Parse(load), directory, silo),
        };
    case [LaggingClients.Command]:
        return LaggingClients.Run();
    case [CatchUpPoster.Command]:
        return await CatchUpPoster.RunAsync();
    case ["catch-up", _, _, _, _, _, "sqlite" or "postgres", .. string[] programs] when args[1..6].All(IsNumber):
        int[] sizes = Array.ConvertAll(args[1..6], int.Parse);
        CatchUpLoad fleet = new(sizes[1], sizes[2], sizes[3], sizes[4], UsesPostgres: args[6] == "postgres");
        await CatchUpComparison.RunAsync(runs: sizes[0], fleet, OrThisBuild(programs));
        return 0;
    case ["chains", string chains, string silos, string blockSeconds, string duration, string memory, .. string[] programs]
        when ((string[])[chains, .. silos.Split(','), blockSeconds, duration, memory]).All(IsNumber):
        ChainsLoad many = new(int.Parse(chains), int.Parse(blockSeconds), int.Parse(duration), int.Parse(memory));
        await ChainsComparison.RunAsync(many, Array.ConvertAll(silos.Split(','), int.Parse), OrThisBuild(programs));
        return 0;
    case ["soak", _, _, _, _, .. { Length: <= 1 } program] when args[1..5].All(IsNumber):
        int[] soak = Array.ConvertAll(args[1..5], int.Parse);
        await SoakRun.RunAsync(new ChainsLoad(soak[0], soak[1], Seconds: 60 * soak[2], soak[3]), OrThisBuild(program)[0]);
        return 0;
    case ["scale", string runs, .. string[] rest] when IsNumber(runs) && ScaleComparison.Parse(rest) is var (groups, programs):
        return await ScaleComparison.RunAsync(int.Parse(runs), groups, programs) ? 0 : 1;
    case ["memory", string blocks, .. { Length: <= 1 } program] when blocks.Split(',').All(IsNumber):
        await MemoryRun.RunAsync([.. blocks.Split(',').Select(ulong.Parse).Order()], OrThisBuild(program)[0]);
        return 0;
    case ["locks", string chains, string days, .. string[] programs] when IsNumber(chains) && IsNumber(days):
        await LocksRun.RunAsync(int.Parse(chains), int.Parse(days), OrThisBuild(programs));
        return 0;
    case ["compare", .. string[] numbers] when numbers.All(IsNumber):
        int[] values = Array.ConvertAll(numbers, int.Parse);
        await Comparison.RunAsync(values is [int seconds, ..] ? seconds : 25, values.Length > 1 ? values[1..] : [40, 400]);
        return 0;
    case ["median", .. { Length: 4 or 5 } rest] when rest[..4].All(static n => int.TryParse(n, out int number) && number > 0):
        int[] counts = Array.ConvertAll(rest[..4], int.Parse);
        Load repeated = new(Chains: 1, BlockMilliseconds: counts[2], Seconds: counts[1], Peers: 1, Clients: counts[3]);
        await MedianComparison.RunAsync(runs: counts[0], repeated, previous: rest.ElementAtOrDefault(4));
        return 0;
    case ["default" or "sole" or "failover" or "plain" or "verifying", .. { Length: 5 or 6 } load] when load.All(IsNumber):
        await Measurement.RunAsync(Enum.Parse<Mode>(args[0], ignoreCase: true), Load.Parse(load));
        return 0;
    case { Length: >= 4 and <= 6 } when args.All(IsNumber):
        await Measurement.RunAsync(Mode.Default, Load.Parse(args));
        return 0;
    default:
        Console.Error.WriteLine(Usage);
        return 2;
}

static bool IsNumber(string text) => int.TryParse(text, out int number) && number >= 0;

static string[] OrThisBuild(string[] programs) => programs is [] ? [Path.Combine(AppContext.BaseDirectory, "opsync")] : programs;
