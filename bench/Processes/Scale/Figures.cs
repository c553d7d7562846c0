using System.Diagnostics;
using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes.Scale;

/// <summary>One program's measurements, from all of its runs.</summary>
internal sealed class Figures(string program)
{
    private readonly OrderedDictionary<Figure, List<double>> _values = [];

    public string Program => program;

    /// <summary>Times the progress lines.</summary>
    public Stopwatch Clock { get; } = new();

    /// <summary>Records and prints one run's value.</summary>
    public void Add(string name, double value, StreamRoute? route = null)
    {
        Figure figure = new(name, route);
        lock (_values)
        {
            _values.TryAdd(figure, []);
            _values[figure].Add(value);
        }

        Print($"{figure}: {Format(value)}");
    }

    /// <summary>Prints the IDs of the processes that are about to be measured, so that a profiler can attach to them.</summary>
    public void Announce(string subject, IEnumerable<ChildProcess> processes) =>
        Print($"Measuring {subject} in {string.Join(',', processes.Select(static p => p.Id))}");

    /// <summary>Prints each program's median and, for two programs, the ratio of the second to the first.</summary>
    public static void PrintTable(Figures[] programs)
    {
        string[] columns = ["Figure", .. programs.Select(static p => p.Program), .. programs.Skip(1).Select(static _ => "Ratio")];
        PrintLine($"\n| {string.Join(" | ", columns)} |\n|{string.Concat(columns.Select(static _ => "---|"))}");

        // The last program usually has the most figures, so it sets their order.
        foreach (Figure figure in Enumerable.Reverse(programs).SelectMany(static p => p._values.Keys).Distinct())
        {
            IEnumerable<string> medians = programs.Select(p => p.Describe(figure));
            IEnumerable<string> ratio = programs.Skip(1).Select(p => p.RatioTo(programs[0], figure));
            PrintLine($"| {figure} | {string.Join(" | ", medians.Concat(ratio))} |");
        }
    }

    private static string Format(double value) => value switch
    {
        >= 100 => FormattableString.Invariant($"{value:N0}"),
        >= 10 => FormattableString.Invariant($"{value:0.0}"),
        _ => FormattableString.Invariant($"{value:0.000}"),
    };

    private void Print(string line) => PrintLine($"{Clock.Elapsed.TotalSeconds,5:0} s  {program}  {line}");

    private string Describe(Figure figure) => _values.GetValueOrDefault(figure) switch
    {
        null => "",
        [double only] => Format(only),
        var runs => $"{Format(Median(runs))} ({Format(runs.Min())} to {Format(runs.Max())})",
    };

    private string RatioTo(Figures baseline, Figure figure) =>
        baseline._values.TryGetValue(figure, out List<double>? before) && _values.TryGetValue(figure, out List<double>? after)
            ? Format(Median(after) / Median(before))
            : "";

    private sealed record Figure(string Name, StreamRoute? Route)
    {
        public override string ToString() => Route is null ? Name : $"{Name} (`{$"{Route}".ToLowerInvariant()}`)";
    }
}
