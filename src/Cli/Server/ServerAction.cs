using System.CommandLine;
using OpSync.Cli.Output;

namespace OpSync.Cli.Server;

/// <summary>Defines the action of a command that runs until it is stopped.</summary>
internal static class ServerAction
{
    /// <summary>Sets an action for which a stop signal is a regular end, also during its startup.</summary>
    public static void SetServerAction(this Command command, Func<ParseResult, CancellationToken, Task<int>> run) =>
        command.SetAction(async (parsed, stop) =>
        {
            try
            {
                return await run(parsed, stop);
            }
            catch (Exception e) when (IsStop(e, stop))
            {
                return ExitCode.Done;
            }
        });

    /// <summary>Returns whether the exception only reports the stop signal.</summary>
    public static bool IsStop(Exception exception, CancellationToken stop) =>
        exception is OperationCanceledException && stop.IsCancellationRequested;
}
