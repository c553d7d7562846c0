using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes;

/// <summary>Repeats the runs of the plain poster and the silo, and prints the medians. A single p99 varies widely.</summary>
internal static class MedianComparison
{
    /// <param name="previous">This benchmark's DLL from another build, whose silo is measured too; or null.</param>
    public static async Task RunAsync(int runs, Load load, string? previous)
    {
        List<Subject> subjects =
            [new("plain", Mode.Plain), new("verifying", Mode.Verifying), new("sole", Mode.Sole), new("default", Mode.Default)];
        if (previous is not null)
        {
            subjects.Add(new Subject("default, previous build", Mode.Default, previous));
        }

        // The subjects alternate, so that a change in the machine's load affects all of them.
        for (int run = 1; run <= runs; run++)
        {
            foreach (Subject subject in subjects)
            {
                PrintLine($"== run {run} of {runs}: {subject.Name}");
                subject.Results.Add(await Measurement.RunAsync(subject.Mode, load, subject.Program));
            }
        }

        PrintLine($"\nMedians of {runs} runs of {load.Seconds} s; {load.Clients} clients, {load.BlockMilliseconds} ms blocks:\n");
        PrintLine($"| Mode | p50, ms | p99, ms | Range of p99, ms | p99 / plain | p99 / verifying | CPU per block, ms |");
        PrintLine($"|---|---|---|---|---|---|---|");
        double plain = subjects[0].Median(static r => r.Head.P99);
        double verifying = subjects[1].Median(static r => r.Head.P99);
        foreach (Subject subject in subjects)
        {
            double p50 = subject.Median(static r => r.Head.P50);
            double p99 = subject.Median(static r => r.Head.P99);
            double min = subject.Results.Min(static r => r.Head.P99);
            double max = subject.Results.Max(static r => r.Head.P99);
            double cpu = subject.Median(static r => r.Cpu);
            Console.Write(FormattableString.Invariant($"| {subject.Name} | {p50:0.0} | {p99:0.0} | {min:0.0} to {max:0.0} "));
            PrintLine($"| {p99 / plain:0.00} | {p99 / verifying:0.00} | {cpu:0.0} |");
        }
    }

    private sealed record Subject(string Name, Mode Mode, string? Program = null)
    {
        public List<RunResult> Results { get; } = [];

        public double Median(Func<RunResult, double> select) => Measurement.Median(Results.Select(select));
    }
}
