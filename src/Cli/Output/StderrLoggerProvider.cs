using Microsoft.Extensions.Logging;

namespace OpSync.Cli.Output;

/// <summary>Plain lines on stderr, so that stdout stays for results.</summary>
internal sealed class StderrLoggerProvider(LogLevel minimum) : ILoggerProvider
{
    private static readonly string[] Libraries = ["Microsoft", "System", "Orleans", "Polly"];

    /// <summary>
    /// Creates a logger. Library logs are suppressed unless verbose, because they are useful only for debugging.
    /// </summary>
    public ILogger CreateLogger(string categoryName) =>
        new Logger(minimum > LogLevel.Information && Libraries.Any(l => categoryName.StartsWith(l, StringComparison.Ordinal))
            ? LogLevel.None : minimum);

    public void Dispose()
    {
    }

    private sealed class Logger(LogLevel minimum) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= minimum && logLevel != LogLevel.None;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel)) return;
            Terminal.WriteError(exception is null
                ? $"{logLevel}: {formatter(state, exception)}"
                : $"{logLevel}: {formatter(state, exception)}: {exception.GetType().Name}: {exception.Message}");
        }
    }
}
