using System.CommandLine;
using System.Text.RegularExpressions;
using OpSync.TestKit;
using Xunit;

namespace OpSync.ProcessKit;

/// <summary>A server command that runs inside the test process until it is stopped.</summary>
internal sealed partial class InProcessCommand : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly CapturedConsole _console = new();
    private readonly Task<int> _exitCode;

    private InProcessCommand(string[] arguments)
    {
        ParseResult parsed = Cli.Program.CreateRoot().Parse(arguments);
        InvocationConfiguration plain = new() { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null };
        _exitCode = Task.Run(() => parsed.InvokeAsync(plain, _stop.Token));
    }

    /// <summary>The base URL that the command has printed.</summary>
    public string Address => Url().Match(_console.Output).Value;

    /// <summary>Starts the command, and waits until it prints its address.</summary>
    public static async Task<InProcessCommand> StartAsync(string[] arguments)
    {
        InProcessCommand command = new(arguments);
        await TestTime.UntilAsync(
            () => Task.FromResult(command), static c => c.Address != "" || c._exitCode.IsCompleted, static c => c._console.Error);
        if (command._exitCode.IsCompleted)
            Assert.Fail($"{arguments[0]} ended with {await command._exitCode}: {command._console.Error}");

        return command;
    }

    /// <summary>Stops the command as SIGTERM does, and returns its exit code.</summary>
    public async Task<int> StopAsync()
    {
        await _stop.CancelAsync();
        return await _exitCode.WaitAsync(TestTime.Max);
    }

    public void Dispose()
    {
        _stop.Dispose();
        _console.Dispose();
    }

    /// <summary>The line end shows that the whole URL has been printed.</summary>
    [GeneratedRegex(@"https?://\S+(?=\r?\n)")]
    private static partial Regex Url();
}
