// MSBuild compiles this file against .NET Standard 2.0: see Directory.Solution.targets.
#nullable enable
using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Microsoft.Build.Framework;

/// <summary>Runs the short tests in xunit's executables, and prints progress, failures and results as they occur.</summary>
/// <remarks>VSTest would add a test host, a data collector and a discovery process to each project.</remarks>
public sealed class RunShortTests : Microsoft.Build.Utilities.Task, ICancelableTask
{
    private static readonly TimeSpan ProgressPeriod = TimeSpan.FromSeconds(10);

    /// <summary>Time without output after which a project is killed, as with <c>VSTestBlameHangTimeout</c>.</summary>
    private static readonly TimeSpan HangTimeout = TimeSpan.FromMinutes(10);

    private readonly BlockingCollection<(TestProcess Source, string? Line)> _output = new(boundedCapacity: 10_000);
    private readonly List<TestProcess> _running = [];
    private readonly Stopwatch _sincePrint = Stopwatch.StartNew();
    private volatile bool _isCanceled;

    [Required]
    public string[] Assemblies { get; set; } = [];

    /// <summary>Names of the projects that start before the others, in order.</summary>
    public string[] First { get; set; } = [];

    [Required]
    public int ProcessesMax { get; set; }

    [Required]
    public string DotnetHost { get; set; } = "";

    /// <summary>Receives an XML file for each project, with the result and duration of every test.</summary>
    [Required]
    public string ResultsDirectory { get; set; } = "";

    public void Cancel() => _isCanceled = true;

    public override bool Execute()
    {
        Directory.CreateDirectory(ResultsDirectory);
        Queue<string> waiting = new(
            First.SelectMany(name => Assemblies.Where(a => Path.GetFileNameWithoutExtension(a) == name)).Union(Assemblies));
        Print($"Running the short tests of {waiting.Count} projects, {ProcessesMax} at a time.");
        try
        {
            while (!_isCanceled && waiting.Count + _running.Count > 0)
            {
                while (waiting.Count > 0 && _running.Count < ProcessesMax) Start(waiting.Dequeue());
                if (_output.TryTake(out (TestProcess Source, string? Line) next, millisecondsTimeout: 500))
                    Read(next.Source, next.Line);
                foreach (TestProcess test in _running.Where(t => t.HasEnded || t.Silence > HangTimeout).ToArray()) Finish(test);
                if (_sincePrint.Elapsed > ProgressPeriod) PrintProgress(waiting.Count);
            }
        }
        finally
        {
            foreach (TestProcess test in _running) test.Dispose();
        }

        return !_isCanceled && !Log.HasLoggedErrors;
    }

    private void Start(string assembly)
    {
        string name = Path.GetFileNameWithoutExtension(assembly);
        string directory = Path.GetDirectoryName(assembly);
        string results = Path.Combine(ResultsDirectory, $"{name}.xml");
        ProcessStartInfo start = new(Path.Combine(directory, name))
        {
            Arguments = "-noLogo -noColor -reporter verbose -trait- Length=Long -trait- Length=Benchmark"
                + $" -result-xml \"{results}\"",
            WorkingDirectory = directory,
        };
        start.Environment["DOTNET_ROOT"] = Path.GetDirectoryName(DotnetHost);
        start.Environment["DOTNET_EnableWriteXorExecute"] = "0";

        // By default, calls are counted only after 100 ms without a new method, so hot code would stay unoptimized for long.
        start.Environment["DOTNET_TC_CallCountingDelayMs"] = "0";
        _running.Add(new TestProcess(name, start, (source, line) => _output.Add((source, line))));
    }

    private void Read(TestProcess test, string? line)
    {
        if (test.Read(line) is { } text) Print(text);
    }

    private void Finish(TestProcess test)
    {
        _running.Remove(test);
        string[] problems = [.. test.FindProblems()];
        if (test.HasAborted) Print(test.LastOutput);
        test.Dispose();
        Print($"{(problems.Length == 0 ? "Passed!" : "Failed!")}  - {test.Summary} - {test.Name}");
        foreach (string problem in problems) Log.LogError("{0}", problem);
    }

    private void PrintProgress(int waiting)
    {
        string counts = string.Join(", ", _running.Select(t => $"{t.Name.Replace("OpSync.", "")} {t.Finished}"));
        Print($"  Tests finished in {counts}. Projects waiting: {waiting}.");
    }

    /// <summary>The terminal logger hides other messages of a task. The console logger prints this type like any other.</summary>
    private void Print(string text)
    {
        BuildEngine.LogMessageEvent(
            new ExtendedBuildMessageEventArgs("TLTESTOUTPUT", text, null, nameof(RunShortTests), MessageImportance.High));
        _sincePrint.Restart();
    }

    /// <summary>One project's executable, and what its output has reported so far.</summary>
    private sealed class TestProcess : IDisposable
    {
        private const int LastLinesMax = 200;

        private static readonly Regex TestEvent = new(@"    (\S.*) \[(STARTING|FINISHED|FAIL|SKIP)\]( Time: \S+)?$");
        private static readonly Regex OtherFailure = new(@"^    \[(FATAL ERROR|Test .*Cleanup Failure)");

        private readonly Process _process;
        private readonly Stopwatch _elapsed = Stopwatch.StartNew();
        private readonly Stopwatch _silence = Stopwatch.StartNew();
        private readonly List<string> _unfinished = [];
        private readonly List<string> _failed = [];
        private readonly Queue<string> _lastLines = new();
        private int _skipped;
        private int _openStreams = 2;
        private bool _hasTotal;
        private bool _isInReport;

        /// <param name="name">The project's name.</param>
        /// <param name="start">The command.</param>
        /// <param name="receive">Called on other threads with each line, and with null at the end of each stream.</param>
        public TestProcess(string name, ProcessStartInfo start, Action<TestProcess, string?> receive)
        {
            Name = name;
            start.RedirectStandardInput = true;
            start.RedirectStandardOutput = true;
            start.RedirectStandardError = true;
            _process = Process.Start(start);
            _process.OutputDataReceived += (_, e) => receive(this, e.Data);
            _process.ErrorDataReceived += (_, e) => receive(this, e.Data);
            _process.StandardInput.Close();
            _process.BeginOutputReadLine();
            _process.BeginErrorReadLine();
        }

        public string Name { get; }

        public int Finished { get; private set; }

        public bool HasEnded => _openStreams == 0 && _process.HasExited;

        /// <summary>Whether the process hangs, crashed, or failed without a failed test.</summary>
        public bool HasAborted => !HasEnded || !_hasTotal || (_process.ExitCode != 0 && _failed.Count == 0);

        /// <summary>The last lines that were not shown. Most come from the commands that tests run.</summary>
        public string LastOutput => string.Join(Environment.NewLine, _lastLines);

        public TimeSpan Silence => _silence.Elapsed;

        /// <summary>The result in VSTest's format, which <c>.ci/run</c> reads.</summary>
        public string Summary =>
            $"Failed: {_failed.Count,5}, Passed: {Finished - _failed.Count - _skipped,5}, Skipped: {_skipped,5}, "
            + $"Total: {Finished,5}, Duration: {_elapsed.Elapsed.TotalSeconds,3:F0} s";

        /// <summary>Records a line of output, and returns it if the user should see it.</summary>
        public string? Read(string? line)
        {
            _silence.Restart();
            if (line is null)
            {
                _openStreams--;
                return null;
            }

            Match match = TestEvent.Match(line);
            string test = match.Groups[1].Value;

            // The report of a failed or skipped test continues with lines that are indented further.
            _isInReport = match.Groups[2].Value is "FAIL" or "SKIP" || OtherFailure.IsMatch(line)
                || (_isInReport && line.StartsWith("      ", StringComparison.Ordinal));
            switch (match.Groups[2].Value)
            {
                case "STARTING":
                    _unfinished.Add(test);
                    return null;
                case "FINISHED":
                    _unfinished.Remove(test);
                    Finished++;
                    return null;
                case "FAIL":
                    _failed.Add(test);
                    return line;
                case "SKIP":
                    _skipped++;
                    return line;
                default:
                    _hasTotal |= line.Contains($"{Name}  Total: ");
                    if (_isInReport) return line;
                    _lastLines.Enqueue(line);
                    if (_lastLines.Count > LastLinesMax) _lastLines.Dequeue();
                    return null;
            }
        }

        /// <summary>Returns the failed tests, and why the process did not complete its run.</summary>
        public IEnumerable<string> FindProblems()
        {
            foreach (string test in _failed) yield return $"{test} failed.";

            string running = _unfinished.Count == 0 ? "none" : string.Join(", ", _unfinished);
            if (!HasEnded)
                yield return $"{Name} was killed after {HangTimeout.TotalMinutes} silent minutes. Running tests: {running}.";
            else if (!_hasTotal)
                yield return $"{Name} crashed with exit code {_process.ExitCode}. Running tests: {running}.";
            else if (HasAborted)
                yield return $"{Name} failed outside its tests, with exit code {_process.ExitCode}. See its output above.";
            else if (Finished == 0)
                yield return $"{Name} has no short test. Add it to LongTestFolder in Directory.Solution.targets.";
        }

        public void Dispose()
        {
            if (!_process.HasExited) _process.Kill();
            _process.Dispose();
        }
    }
}
