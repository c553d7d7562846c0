using System.Diagnostics;
using System.Runtime.InteropServices;

namespace OpSync.Bench.Processes;

/// <summary>A process whose processor time and memory are measured. It is killed on disposal.</summary>
internal sealed class ChildProcess : IDisposable
{
    private readonly Process _process;

    public ChildProcess(string program, string[] arguments, params (string Name, string Value)[] variables)
        : this(program, arguments, onErrorLine: null, variables)
    {
    }

    /// <param name="onErrorLine">Receives the standard error; null to print it.</param>
    public ChildProcess(string program, string[] arguments, Action<string>? onErrorLine, (string Name, string Value)[] variables)
    {
        ProcessStartInfo start = new(program, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true };
        foreach ((string name, string value) in variables) start.Environment[name] = value;
        start.RedirectStandardError = onErrorLine is not null;
        _process = Process.Start(start)!;
        _process.StandardInput.AutoFlush = true;
        Input = TextWriter.Synchronized(_process.StandardInput);
        if (onErrorLine is null) return;

        _process.ErrorDataReceived += (_, line) =>
        {
            if (line.Data is not null) onErrorLine(line.Data);
        };
        _process.BeginErrorReadLine();
    }

    /// <summary>This benchmark's DLL.</summary>
    public static string Benchmark => Path.Combine(AppContext.BaseDirectory, "OpSync.Bench.Processes.dll");

    public TextWriter Input { get; }

    public TextReader Output => _process.StandardOutput;

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    public TimeSpan ProcessorTime => Refreshed().TotalProcessorTime;

    /// <summary>Current and peak resident memory, in MiB.</summary>
    public (long Now, long Peak) Memory => (Refreshed().WorkingSet64 >> 20, _process.PeakWorkingSet64 >> 20);

    public static ChildProcess StartBenchmark(string command) => new("dotnet", ["exec", Benchmark, command]);

    /// <summary>Sends SIGTERM, and waits for the exit.</summary>
    public async Task TerminateAsync()
    {
        _process.Signal(PosixSignal.SIGTERM);
        await _process.WaitForExitAsync().WaitAsync(MeasuredProcess.PhaseTimeout);
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    private Process Refreshed()
    {
        _process.Refresh();
        return _process;
    }
}
