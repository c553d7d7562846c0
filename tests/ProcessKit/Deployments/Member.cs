using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using OpSync.TestKit;
using Xunit;

namespace OpSync.ProcessKit.Deployments;

/// <summary>A process of the deployment that can be killed, stopped, frozen and restarted with the same arguments.</summary>
/// <param name="arguments">Arguments of <c>opsync</c>.</param>
/// <param name="launcher">Optional wrapper command with its arguments.</param>
internal sealed class Member(string[] arguments, params string[] launcher) : IAsyncDisposable
{
    /// <summary><see cref="PosixSignal"/> has no name for SIGSTOP, but accepts the system's number.</summary>
    private static readonly PosixSignal SigStop = (PosixSignal)(OperatingSystem.IsLinux() ? 19 : 17);

    /// <summary>Exit code of a shutdown that exceeds its time limit.</summary>
    public const int TimedOut = 143;

    private const int LinesKept = 60;

    /// <summary>TCP_LISTEN in the kernel's tables.</summary>
    private const string Listening = "0A";

    private readonly ConcurrentQueue<string> _said = new();
    private Process? _process;

    private Process Running => _process ?? throw new InvalidOperationException("It does not run.");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The most recent stderr lines.</summary>
    public string Said => string.Join('\n', _said);

    /// <summary>Arguments that only this member gets, from its next start.</summary>
    public string[] ExtraArguments { get; set; } = [];

    /// <summary>Its <c>cluster.secret</c>, from its next start. Empty for none.</summary>
    public string Secret { get; set; } = ClusterSecrets.First;

    public bool HasExited => Running.HasExited;

    /// <summary>The highest resident memory of the running process, in bytes.</summary>
    public long PeakMemory
    {
        get
        {
            Running.Refresh();
            return Running.PeakWorkingSet64;
        }
    }

    /// <summary>TCP ports that it listens on.</summary>
    public IReadOnlyList<int> Ports
    {
        get
        {
            string process = $"/proc/{Running.Id}";
            HashSet<string> own =
                [.. Directory.GetFiles(Path.Combine(process, "fd")).Select(static f => new FileInfo(f).LinkTarget ?? "")];
            return
            [
                .. new[] { "tcp", "tcp6" }.SelectMany(table => File.ReadLines(Path.Combine(process, "net", table)).Skip(1))
                    .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                    .Where(columns => columns[3] == Listening && own.Contains($"socket:[{columns[9]}]"))
                    .Select(static columns =>
                        int.Parse(columns[1].Split(':')[1], NumberStyles.HexNumber, CultureInfo.InvariantCulture)),
            ];
        }
    }

    /// <summary>Starts the process and waits until it prints its address.</summary>
    /// <param name="tries">Maximum number of attempts if the process exits during startup.</param>
    public async Task StartAsync(int tries = 1)
    {
        string[] variables = ["env", "OPSYNC_HTTP_OPEN_ADMIN=true", $"OPSYNC_CLUSTER_SECRET={Secret}"];
        _process = Opsync.StartBehind([.. variables, .. launcher], [.. arguments, .. ExtraArguments]);
        _process.ErrorDataReceived += (_, line) => Note(line.Data);
        _process.BeginErrorReadLine();
        string? address = await _process.StandardOutput.ReadLineAsync(Token).AsTask().WaitAsync(TestTime.Max, Token);
        if (address is not null) return;
        if (tries == 1) Assert.Fail($"opsync {string.Join(' ', arguments)} ended: {Said}");
        await EndAsync();
        await StartAsync(tries - 1);
    }

    /// <summary>SIGKILL.</summary>
    public async Task KillAsync()
    {
        if (!Running.HasExited) Running.Kill();
        await EndAsync();
    }

    /// <summary>
    /// Sends SIGTERM and waits for the exit. Only the release run fails if the shutdown exceeds its time limit, which a busy
    /// machine can cause.
    /// </summary>
    public async Task StopAsync()
    {
        int exitCode = await TerminateAsync();
        bool isAccepted = exitCode == 0 || (exitCode == TimedOut && !Rounds.AreMany);
        Assert.True(isAccepted, $"Exit code {exitCode}:\n{Said}");
    }

    /// <summary>Sends SIGTERM and returns the exit code, which is not 0 if the shutdown exceeds its time limit.</summary>
    public async Task<int> TerminateAsync()
    {
        await SignalAsync(PosixSignal.SIGTERM);
        return await WaitForExitAsync();
    }

    /// <summary>Waits until the process has exited, and returns its exit code.</summary>
    public async Task<int> WaitForExitAsync()
    {
        await Running.WaitForExitAsync(Token).WaitAsync(TestTime.Max, Token);
        int exitCode = Running.ExitCode;
        await EndAsync();
        return exitCode;
    }

    /// <summary>
    /// Restarts the process if it has exited, as a supervisor would. A frozen silo exits when it learns that it was declared
    /// dead.
    /// </summary>
    public async Task ReviveAsync()
    {
        if (!Running.HasExited) return;
        await EndAsync();
        await StartAsync(tries: 3);
    }

    public Task UntilLoggedAsync(string text) =>
        TestTime.UntilAsync(() => Task.FromResult(Said), log => log.Contains(text, StringComparison.Ordinal));

    /// <summary>SIGSTOP.</summary>
    public Task FreezeAsync() => SignalAsync(SigStop);

    /// <summary>SIGCONT.</summary>
    public Task ThawAsync() =>
        OperatingSystem.IsWindows() ? throw new PlatformNotSupportedException() : SignalAsync(PosixSignal.SIGCONT);

    public async ValueTask DisposeAsync()
    {
        if (_process is not null) await KillAsync();
    }

    private void Note(string? line)
    {
        if (line is null) return;
        _said.Enqueue(line);
        if (_said.Count > LinesKept) _said.TryDequeue(out _);
    }

    private async Task EndAsync()
    {
        await Running.WaitForExitAsync(CancellationToken.None).WaitAsync(TestTime.Max, CancellationToken.None);
        Running.Dispose();
        _process = null;
    }

    private Task SignalAsync(PosixSignal signal) => Opsync.SignalAsync(Running, signal);
}
