using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;

namespace OpSync.Cli.Server;

/// <summary>Writes JSON log lines with a syslog priority prefix, which journald removes and stores as the priority.</summary>
internal sealed class JournalJsonFormatter() : ConsoleFormatter(FormatterName), IDisposable
{
    public const string FormatterName = "journal-json";

    // The JSON formatter's type is not public, so it is only available from a container.
    private readonly ServiceProvider _services =
        new ServiceCollection().AddLogging(static l => l.AddJsonConsole(HostConsole.ConfigureJson)).BuildServiceProvider();

    private ConsoleFormatter Json =>
        field ??= _services.GetServices<ConsoleFormatter>().Single(static f => f.Name == ConsoleFormatterNames.Json);

    public override void Write<TState>(in LogEntry<TState> logEntry, IExternalScopeProvider? scopeProvider, TextWriter textWriter)
    {
        textWriter.Write(logEntry.LogLevel switch
        {
            LogLevel.Critical => "<2>",
            LogLevel.Error => "<3>",
            LogLevel.Warning => "<4>",
            LogLevel.Information => "<6>",
            _ => "<7>",
        });
        Json.Write(logEntry, scopeProvider, textWriter);
    }

    public void Dispose() => _services.Dispose();
}
