namespace OpSync.Bench.Processes;

/// <summary>The silo or the plain poster, in a child process that is controlled through its standard input and output.</summary>
/// <remarks>
/// <code>
/// child    address (silo only)   ready          ready                    its own results, ready
/// parent                               URLs           measure    stop
/// </code>
/// </remarks>
internal sealed class MeasuredProcess : IDisposable
{
    /// <summary>First argument of the child process.</summary>
    public const string Command = "child";

    public const string Ready = "ready", Measure = "measure", Stop = "stop";

    /// <summary>Timeout for each phase before and after the measurement.</summary>
    public static readonly TimeSpan PhaseTimeout = TimeSpan.FromMinutes(2);

    private readonly string _directory = Directory.CreateTempSubdirectory("opsync-bench-").FullName;
    private readonly ChildProcess _process;

    /// <param name="program">This benchmark's DLL from another build; null for this build.</param>
    public MeasuredProcess(Mode mode, Load load, string? program)
    {
        _process = new ChildProcess(
            "dotnet", ["exec", program ?? ChildProcess.Benchmark, Command, $"{mode}", _directory, .. load.ToArguments()]);
    }

    public TextWriter Input => _process.Input;

    public TimeSpan ProcessorTime => _process.ProcessorTime;

    /// <inheritdoc cref="ChildProcess.Memory"/>
    public (long Now, long Peak) Memory => _process.Memory;

    public async Task<string> ReadLineAsync() => await _process.Output.ReadLineAsync().WaitAsync(PhaseTimeout)
        ?? throw new IOException("The measured process exited early.");

    /// <summary>Prints the child's output until it is ready for the next phase.</summary>
    public async Task WaitUntilReadyAsync()
    {
        while (await ReadLineAsync() is var line and not Ready) Console.WriteLine(line);
    }

    public void Dispose()
    {
        _process.Dispose();
        Directory.Delete(_directory, recursive: true);
    }
}
