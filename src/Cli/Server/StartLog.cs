using Microsoft.Extensions.Logging;
using OpSync.Cli.Output;
using OpSync.Hosting;

namespace OpSync.Cli.Server;

/// <summary>What a service says before its log has begun, in the form of that log: whoever collects JSON reads no other
/// lines.</summary>
internal sealed class StartLog(bool json) : IDisposable
{
    private readonly ILoggerFactory? _loggers = json ? LoggerFactory.Create(static l => HostConsole.Instance.AddLogging(l, json: true)) : null;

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

    /// <summary>Says why the service ends, if that is not left to the command line.</summary>
    /// <returns>False if it is.</returns>
    public bool TryFail(Exception reason)
    {
        if (Logger is { } log) LogMessages.Ended(log, reason.Message, ExitCode.IsFault(reason) ? reason : null);
        return json;
    }

    public void Dispose() => _loggers?.Dispose();
}
