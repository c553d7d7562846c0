using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.ProcessKit;

/// <summary>Runs the <c>opsync</c> command: in a process of its own, as users do, or in this one, which saves a start.</summary>
internal static class Opsync
{
    private static readonly string[] s_built = ["dotnet", "exec", Path.Combine(AppContext.BaseDirectory, "opsync.dll")];

    /// <summary>What starts the program. <c>TESTED_OPSYNC</c> names a published one: that is what users run, and it starts in
    /// half the time.</summary>
    public static string[] Command { get; } = Environment.GetEnvironmentVariable("TESTED_OPSYNC") is { Length: > 0 } published
        ? [published] : s_built;

    /// <summary>Runs a command to its end. Only the long form of the tests starts a process for it.</summary>
    public static Task<Result> RunAsync(params string[] arguments) =>
        Environment.GetEnvironmentVariable("OPSYNC_LONG") == "1" ? RunApartAsync(arguments) : RunHereAsync(arguments);

    /// <summary>Runs a command to its end in a process of its own.</summary>
    public static Task<Result> RunApartAsync(params string[] arguments) => RunBehindAsync([], arguments);

    private static async Task<Result> RunHereAsync(string[] arguments)
    {
        using CapturedConsole console = new();
        int exitCode = await Task.Run(() => OpSync.Cli.Program.Main(arguments)).WaitAsync(TestTime.Max);
        return new Result(exitCode, console.Output, console.Error);
    }

    /// <summary>Runs it by another program, as <see cref="StartBehind"/> does.</summary>
    public static async Task<Result> RunBehindAsync(string[] launcher, string[] arguments)
    {
        using Process process = StartBehind(launcher, arguments);
        process.StandardInput.Close();
        Task<string> output = process.StandardOutput.ReadToEndAsync();
        Task<string> error = process.StandardError.ReadToEndAsync();
        using CancellationTokenSource patience = new(TestTime.Max);
        try
        {
            await process.WaitForExitAsync(patience.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            Assert.Fail($"opsync {string.Join(' ', arguments)} did not end within {TestTime.Max}. stderr: {await error}");
        }

        return new Result(process.ExitCode, await output, await error);
    }

    /// <summary>
    /// Runs a command that ends incomplete when its time is over, with more and more time until it got as far as is wanted:
    /// how far a given time leads is the machine's affair. Before each further run, <paramref name="again"/> is done.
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

    /// <summary>
    /// Sends a signal, such as <c>-TERM</c>, to a process that was started here; to one that has ended, none: its number may be
    /// somebody else's by now.
    /// </summary>
    public static async Task SignalAsync(Process process, string signal)
    {
        if (process.HasExited) return;
        using Process kill = Process.Start("kill", [signal, $"{process.Id}"]);
        await kill.WaitForExitAsync();
    }

    /// <summary>Starts it so that it hears SIGHUP, also where the tests run with <c>nohup</c>.</summary>
    public static Process Start(params string[] arguments) =>
        StartBehind(OperatingSystem.IsLinux() ? ["env", "--default-signal=HUP"] : [], arguments);

    /// <summary>Starts it by another program, which runs the command that follows its own arguments and becomes it.</summary>
    public static Process StartBehind(string[] launcher, string[] arguments) => Launch([.. launcher, .. Command, .. arguments]);

    /// <summary>Starts it as it was built, also where a published one is tested: that one has no files for its parts.</summary>
    public static Process StartBuilt(params string[] arguments) => Launch([.. s_built, .. arguments]);

    private static Process Launch(string[] command)
    {
        return Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
    }

    /// <summary>What a finished command left.</summary>
    internal sealed record Result(int ExitCode, string Output, string Error)
    {
        /// <summary>The JSON object in the last line of stdout.</summary>
        public JsonObject Json => JsonNode.Parse(Output.TrimEnd().Split('\n')[^1])!.AsObject();

        /// <summary>Fails with everything the command said unless it exited with <paramref name="code"/>.</summary>
        public Result ExpectExit(int code)
        {
            Assert.True(ExitCode == code, $"exit code {ExitCode}, not {code}\nstdout: {Output}\nstderr: {Error}");
            return this;
        }
    }
}
