using System.Diagnostics;
using System.Globalization;
using System.Text;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster.Kit;

/// <summary>A reader's terminal, with <c>opsync</c> installed, in a directory that has the checkout's <c>deploy</c>.</summary>
/// <remarks>
/// Its own network namespace lets commands use the default ports. Its own PID namespace ends their background processes when
/// its input closes, however this process exits.
/// </remarks>
internal sealed class IsolatedShell : IAsyncDisposable
{
    private const string ExitMarker = "exit code of the command: ";

    private static readonly string[] Namespaces = ["--net", "--pid", "--mount-proc", "--kill-child"];

    private readonly TempDirectory _temp = new();
    private readonly Process _bash;

    private IsolatedShell(string postgres)
    {
        Directory.CreateSymbolicLink(_temp["deploy"], RepositoryRoot.Combine("deploy"));
        Directory.CreateDirectory(_temp["bin"]);
        File.WriteAllText(_temp["bin/opsync"], $"#!/bin/sh\nexec '{string.Join("' '", Opsync.Command)}' \"$@\"\n");
        string path = $"{_temp["bin"]}:{Environment.GetEnvironmentVariable("PATH")}";
        _bash = Process.Start(new ProcessStartInfo("unshare", [.. Namespaces, "bash", "-o", "pipefail"])
        {
            WorkingDirectory = _temp.Path,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            Environment = { ["PATH"] = path, ["OPSYNC_POSTGRES"] = postgres, ["no_proxy"] = "127.0.0.1" },
        })!;
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Starts the shell, or skips the test if namespaces are unavailable.</summary>
    /// <param name="postgres">A connection string with a Unix socket, which is reachable from the namespace.</param>
    public static async Task<IsolatedShell> StartAsync(string postgres)
    {
        Skip.UnlessTool("unshare");
        Skip.UnlessTool("ip");
        ProcessExitStatus probe =
            await Process.RunAsync("unshare", [.. Namespaces, "true"], cancellationToken: Token).WaitAsync(TestTime.Max, Token);
        Skip.Unless(probe.ExitCode == 0, "Needs root, to create namespaces.");

        IsolatedShell shell = new(postgres);
        await shell._bash.StandardInput.WriteLineAsync("ip link set lo up; chmod +x bin/opsync");
        return shell;
    }

    /// <summary>Runs one command line, and returns what it wrote to stdout and stderr.</summary>
    public async Task<(int ExitCode, string Output)> RunAsync(string command)
    {
        await _bash.StandardInput.WriteLineAsync($"{{ {command}; }} </dev/null 2>&1; printf '\\n{ExitMarker}%d\\n' $?");
        StringBuilder output = new();
        while (await _bash.StandardOutput.ReadLineAsync(Token).AsTask().WaitAsync(TestTime.Max, Token) is { } line)
        {
            if (line.StartsWith(ExitMarker, StringComparison.Ordinal))
                return (int.Parse(line[ExitMarker.Length..], CultureInfo.InvariantCulture), output.ToString());
            output.AppendLine(line);
        }

        throw new InvalidOperationException($"The shell exited during '{command}': {output}");
    }

    public async ValueTask DisposeAsync()
    {
        _bash.Kill(entireProcessTree: true);
        await _bash.WaitForExitAsync(CancellationToken.None).WaitAsync(TestTime.Max, CancellationToken.None);
        _bash.Dispose();
        _temp.Dispose();
    }
}
