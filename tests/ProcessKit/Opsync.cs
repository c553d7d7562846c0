using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.ProcessKit;

/// <summary>
/// Runs the <c>opsync</c> command, either in a separate process as users do or in-process to save startup time.
/// </summary>
internal static class Opsync
{
    private static readonly string[] Built = ["dotnet", "exec", Path.Combine(AppContext.BaseDirectory, "opsync.dll")];

    /// <summary>A published binary, which is what users run and starts in half the time.</summary>
    private static readonly string? Published = Environment.GetEnvironmentVariable("TESTED_OPSYNC");

    /// <summary>
    /// Whether the published binary optimizes hot methods only after no new method has run for 30 s. Most processes of the tests
    /// end too soon to profit from that optimization.
    /// </summary>
    private static readonly bool DelaysTiering = Environment.GetEnvironmentVariable("TESTED_DELAYS_TIERING") == "1";

    /// <summary>The command that starts OpSync in the running test.</summary>
    public static string[] Command
    {
        get
        {
            if (!IsPublished) return Built;
            if (!DelaysTiering || MeasuresMemoryAttribute.Applies) return [Published!];
            return ["env", $"DOTNET_TC_CallCountingDelayMs={30_000:X}", Published!];
        }
    }

    public static bool IsPublished => !string.IsNullOrEmpty(Published);

    /// <summary>Runs a command to completion. Only the long test run starts a separate process.</summary>
    public static Task<Result> RunAsync(params string[] arguments) =>
        Environment.GetEnvironmentVariable("OPSYNC_LONG") == "1" ? RunApartAsync(arguments) : RunHereAsync(arguments);

    /// <summary>Runs a command to completion in a separate process.</summary>
    public static Task<Result> RunApartAsync(params string[] arguments) => RunBehindAsync([], arguments);

    private static async Task<Result> RunHereAsync(string[] arguments)
    {
        using CapturedConsole console = new();
        int exitCode = await Task.Run(() => OpSync.Cli.Program.Main(arguments)).WaitAsync(TestTime.Max);
        return new Result(exitCode, console.Output, console.Error);
    }

    /// <summary>Runs a command to completion through a wrapper, as <see cref="StartBehind"/> does.</summary>
    /// <param name="timeLimit">The default is <see cref="TestTime.Max"/>.</param>
    public static async Task<Result> RunBehindAsync(string[] launcher, string[] arguments, TimeSpan? timeLimit = null)
    {
        timeLimit ??= TestTime.Max;
        using Process process = StartBehind(launcher, arguments);
        process.StandardInput.Close();
        Task<string> output = process.StandardOutput.ReadToEndAsync();
        Task<string> error = process.StandardError.ReadToEndAsync();
        using CancellationTokenSource timeout = new(timeLimit.Value);
        try
        {
            await process.WaitForExitAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            string command = $"opsync {string.Join(' ', arguments)}";
            Assert.Fail($"{command} did not end within {timeLimit}.\nstdout: {await output}\nstderr: {await error}");
        }

        return new Result(process.ExitCode, await output, await error);
    }

    /// <summary>
    /// Reruns a command that exits incomplete on timeout, doubling the timeout until it makes enough progress, because progress
    /// depends on the machine. Calls <paramref name="again"/> before each rerun.
    /// </summary>
    public static async Task<JsonObject> RunUntilAsync(Func<JsonObject, bool> farEnough, string[] arguments, Action? again = null)
    {
        for (int seconds = 4; ; seconds *= 2)
        {
            JsonObject json = (await RunAsync([.. arguments, "--timeout", $"{seconds}"])).ExpectExit(3).Json;
            if (farEnough(json)) return json;
            Assert.True(seconds < 32, json.ToJsonString());
            again?.Invoke();
        }
    }

    /// <summary>Sends a signal to a child process. Does nothing if it has exited.</summary>
    public static async Task SignalAsync(Process process, PosixSignal signal)
    {
        if (process.HasExited) return;
        if (signal == PosixSignal.SIGTERM) await RaisePriorityAsync(process);
        process.Signal(signal);
    }

    /// <summary>
    /// OpSync abandons its shutdown after 10 s, which a process that shares two cores with dozens of others can exceed.
    /// Without root, the priority stays as it is.
    /// </summary>
    private static async Task RaisePriorityAsync(Process process)
    {
        if (!OperatingSystem.IsLinux()) return;

        // Linux has a priority per thread.
        string command = $"exec 2>/dev/null; renice -n -20 -p $(ls /proc/{process.Id}/task) >&2";
        await Process.RunAsync("sh", ["-c", command]);
    }

    /// <summary>Starts OpSync so that it receives SIGHUP even when the tests run under <c>nohup</c>.</summary>
    public static Process Start(params string[] arguments) =>
        StartBehind(OperatingSystem.IsLinux() ? ["env", "--default-signal=HUP"] : [], arguments);

    /// <summary>Starts OpSync through a wrapper that execs the command following its own arguments.</summary>
    public static Process StartBehind(string[] launcher, string[] arguments) => Launch([.. launcher, .. Command, .. arguments]);

    /// <summary>
    /// Starts the regular build even when a published binary is under test, because the latter has no separate assembly files.
    /// It ignores native images, so its startup takes seconds.
    /// </summary>
    public static Process StartBuilt(params string[] arguments) => Launch(["env", "DOTNET_ReadyToRun=0", .. Built, .. arguments]);

    private static Process Launch(string[] command)
    {
        return Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
    }

    /// <summary>The exit code and output of a finished command.</summary>
    internal sealed record Result(int ExitCode, string Output, string Error)
    {
        /// <summary>The JSON object in the last line of stdout.</summary>
        public JsonObject Json => JsonNode.Parse(Output.TrimEnd().Split('\n')[^1])!.AsObject();

        /// <summary>Fails with the command's full output unless it exited with <paramref name="code"/>.</summary>
        public Result ExpectExit(int code)
        {
            Assert.True(ExitCode == code, $"exit code {ExitCode}, not {code}\nstdout: {Output}\nstderr: {Error}");
            return this;
        }
    }
}
