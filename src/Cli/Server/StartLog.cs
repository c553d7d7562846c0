using Microsoft.Extensions.Logging;
using OpSync.Cli.Output;
using OpSync.Hosting;

namespace OpSync.Cli.Server;

/// <summary>
/// Writes messages before logging is initialized, in the configured log format, because JSON log collectors ignore other lines
/// and journald needs a priority.
/// </summary>
internal sealed class StartLog(bool json) : IDisposable
{
    private readonly ILoggerFactory? _loggers = !json && !HostConsole.IsJournal ? null : LoggerFactory.Create(logging =>
    {
        HostConsole.Instance.AddLogging(logging, json);
        RedactingLoggerFactory.AddTo(logging.Services);
    });

    private ILogger? Logger => _loggers?.CreateLogger("OpSync.Cli");

    public void Note(string text)
    {
        if (Logger is { } log) LogMessages.Note(log, text);
        else Terminal.WriteError(text);
    }

    public void Warn(string text)
    {
        if (Logger is { } log) LogMessages.Warning(log, text);
        else Terminal.WriteError($"warning: {text}");
    }

    /// <summary>Logs the reason for exiting if the log goes to a JSON collector or journald.</summary>
    /// <returns>False if the command line must print the error instead.</returns>
    public bool TryFail(Exception reason)
    {
        if (Logger is { } log) LogMessages.Ended(log, reason.Message, ExitCode.IsFault(reason) ? reason : null);
        return _loggers is not null;
    }

    public void Dispose() => _loggers?.Dispose();
}
