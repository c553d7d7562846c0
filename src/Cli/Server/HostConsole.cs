using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using OpSync.Cli.Output;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Server;

/// <summary>Formats a server's output for a terminal, a pipe, journald or a JSON log collector.</summary>
internal sealed class HostConsole : IHostConsole
{
    public static HostConsole Instance { get; } = new();

    /// <summary>
    /// True if standard error is connected to journald. systemd sets JOURNAL_STREAM to that stream's DEVICE:INODE. Child
    /// processes inherit the variable even if their output is redirected, so the inode must match.
    /// </summary>
    public static bool IsJournal => Environment.GetEnvironmentVariable("JOURNAL_STREAM")?.Split(':') is [_, var inode]
        && new FileInfo("/proc/self/fd/2").LinkTarget?.EndsWith($":[{inode}]", StringComparison.Ordinal) == true;

    public static void ConfigureJson(JsonConsoleFormatterOptions options)
    {
        options.UseUtcTimestamp = true;
        options.TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ";
    }

    public void AddLogging(ILoggingBuilder logging, bool json)
    {
        if (json && IsJournal)
        {
            logging.AddConsole(static o => o.FormatterName = JournalJsonFormatter.FormatterName)
                .AddConsoleFormatter<JournalJsonFormatter, ConsoleFormatterOptions>();
        }
        else if (json)
        {
            logging.AddJsonConsole(ConfigureJson);
        }
        else if (IsJournal || Environment.GetEnvironmentVariable("SYSTEMD_EXEC_PID") == $"{Environment.ProcessId}")
        {
            logging.AddSystemdConsole();   // includes priorities that the journal can filter by
        }
        else if (Terminal.ErrorWidth is not null)
        {
            logging.Services.TryAddSingleton(TimeProvider.System);
            logging.AddConsole(static o => o.FormatterName = PlainFormatter.FormatterName)
                .AddConsoleFormatter<PlainFormatter, ConsoleFormatterOptions>();
        }
        else
        {
            logging.AddSimpleConsole(static o =>
            {
                o.SingleLine = true;
                o.UseUtcTimestamp = true;
                o.TimestampFormat = "yyyy-MM-dd HH:mm:ss.fff ";
                o.ColorBehavior = Terminal.HasErrorColors ? LoggerColorBehavior.Enabled : LoggerColorBehavior.Disabled;
            });
        }

        logging.Services.Configure<ConsoleLoggerOptions>(o => o.LogToStandardErrorThreshold = LogLevel.Trace);
    }

    public void WriteNotice(string message) => Terminal.WriteError(message);

    public void WriteAddresses(List<(string Client, string Address)> addresses, string? signInLink) =>
        StartupBanner.Print(ServiceConfig.Version, addresses, signInLink);
}
