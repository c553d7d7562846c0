using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;
using OpSync.Cli.Output;

namespace OpSync.Cli.Server;

/// <summary>Log format for terminals: a time and a message. Files and collectors also get categories and event IDs.</summary>
/// <remarks><code>
/// 12:04:31  Chain 10 is Live, stored up to block 109279679
/// 12:05:02  warning: The trusted source http://10.0.0.7:9545 of chain 10 does not answer: the connection fails
/// </code></remarks>
internal sealed class PlainFormatter(TimeProvider time) : ConsoleFormatter(FormatterName)
{
    public const string FormatterName = "opsync";

    private const int Margin = 10;

    /// <summary>IDs of the address events, which are omitted because <see cref="StartupBanner"/> prints the addresses.</summary>
    private static readonly int[] BannerEventIds = [2000, 6004];

    public override void Write<TState>(in LogEntry<TState> logEntry, IExternalScopeProvider? scopeProvider, TextWriter textWriter)
    {
        if (BannerEventIds.Contains(logEntry.EventId.Id)) return;
        string text = logEntry.Formatter(logEntry.State, logEntry.Exception);
        if (logEntry.Exception is { } fault && !text.Contains(fault.Message, StringComparison.Ordinal))
            text += $": {fault.Message}";
        (string name, Tone tone) = logEntry.LogLevel switch
        {
            LogLevel.Warning => ("warning: ", Tone.Warn),
            LogLevel.Error => ("error: ", Tone.Bad),
            LogLevel.Critical => ("fatal: ", Tone.Bad),
            _ => ("", Tone.Plain),
        };
        string begin = $"{time.GetLocalNow():HH:mm:ss}  ";
        int width = Math.Max(Margin * 3, (Terminal.ErrorWidth ?? int.MaxValue) - Margin);
        foreach (string line in Terminal.Wrap(Terminal.Clean(name + text), width))
        {
            textWriter.WriteLine(begin + (Terminal.HasErrorColors ? AnsiColors.Text(line, tone) : line));
            begin = new string(' ', Margin);
        }
    }
}
