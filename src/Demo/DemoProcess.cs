using System.Diagnostics;
using System.Text.Json;

namespace OpSync.Demo;

/// <summary>A child process of this program. Killed when the demo ends.</summary>
public sealed class DemoProcess : IDisposable
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(3);

    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(5);

    private readonly Process _process;

    private DemoProcess(Process process) => _process = process;

    /// <summary>Starts a child process, isolated from the user's own OpSync configuration and environment variables.</summary>
    /// <param name="directory">The demo directory, used as the working directory. It contains no configuration file.</param>
    public static DemoProcess Start(string directory, params string[] arguments)
    {
        string program = Environment.ProcessPath!;
        bool throughHost = Path.GetFileNameWithoutExtension(program) == "dotnet";
        ProcessStartInfo start = new(
            program, throughHost ? ["exec", Path.Combine(AppContext.BaseDirectory, "opsync.dll"), .. arguments] : arguments)
        {
            WorkingDirectory = directory,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        string[] inherited = [.. start.Environment.Keys.Where(static k => k.StartsWith("OPSYNC_", StringComparison.Ordinal))];
        foreach (string name in inherited) start.Environment.Remove(name);

        // A killed process would leave its diagnostic sockets in the temporary directory.
        start.Environment["DOTNET_EnableDiagnostics"] = "0";
        return new DemoProcess(Process.Start(start)!);
    }

    /// <returns>The JSON object that it prints last.</returns>
    public static async Task<JsonElement> RunAsync(
        string directory, CancellationToken cancellationToken, params string[] arguments)
    {
        using DemoProcess process = Start(directory, [.. arguments, "--json"]);
        return JsonElement.Parse((await process.FinishAsync(cancellationToken)).Output.TrimEnd().Split('\n')[^1]);
    }

    /// <exception cref="IOException">The process exited without printing a line.</exception>
    public async Task<string> ReadLineAsync(CancellationToken cancellationToken)
    {
        string? line = await _process.StandardOutput.ReadLineAsync(cancellationToken)
            .AsTask().WaitAsync(StartTimeout, cancellationToken);
        return line ?? throw new IOException("A demo process exited unexpectedly.");
    }

    public async Task<(int ExitCode, string Output)> FinishAsync(CancellationToken cancellationToken)
    {
        string output = await _process.StandardOutput.ReadToEndAsync(cancellationToken);
        await _process.WaitForExitAsync(cancellationToken);
        return (_process.ExitCode, output);
    }

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.Kill(entireProcessTree: true);
            _process.WaitForExit(KillTimeout);
        }

        _process.Dispose();
    }
}
