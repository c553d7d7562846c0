using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes;

/// <summary>Runs every mode and prints its latency relative to the plain poster.</summary>
internal static class Comparison
{
    private const int BlockMilliseconds = 200;

    public static async Task RunAsync(int seconds, int[] fleetSizes)
    {
        List<(int Clients, Mode Mode, RunResult Result)> runs = [];
        foreach (int clients in fleetSizes)
        {
            foreach (Mode mode in Enum.GetValues<Mode>())
            {
                PrintLine($"== {mode}, {clients} clients");
                runs.Add((clients, mode, await Measurement.RunAsync(mode, new Load(1, BlockMilliseconds, seconds, 1, clients))));
            }
        }

        PrintLine($"\nTime until a block is the head, with a block every {BlockMilliseconds} ms for {seconds} s:\n");
        PrintLine($"| Clients | Mode | p50, ms | p99, ms | Max, ms | p50 / plain | p99 / plain | Calls per block | CPU, ms |");
        PrintLine($"|---|---|---|---|---|---|---|---|---|");
        foreach ((int clients, Mode mode, ((double p50, double p99, double max), double calls, double cpu)) in runs)
        {
            Percentiles plain = runs.First(r => (r.Clients, r.Mode) == (clients, Mode.Plain)).Result.Head;
            Console.Write(FormattableString.Invariant($"| {clients} | {mode} | {p50:0.0} | {p99:0.0} | {max:0.0} "));
            PrintLine($"| {p50 / plain.P50:0.00} | {p99 / plain.P99:0.00} | {calls:0.00} | {cpu:0.0} |");
        }
    }
}
