using System.Collections.Concurrent;
using System.Data.Common;
using Microsoft.Extensions.Logging;

namespace OpSync.SiloKit;

/// <summary>Collects the exceptions logged during one silo run, except those explained by disk or network failures.</summary>
internal sealed class UnexpectedErrorLog : ILoggerProvider, ILogger
{
    private readonly ConcurrentQueue<string> _all = new();
    private volatile bool _isClosed;

    public string[] All => [.. _all];

    /// <summary>Stops collecting, because the silo is about to be killed and anything may fail.</summary>
    public void Close() => _isClosed = true;

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning && !_isClosed;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (!IsEnabled(logLevel)
            || exception is null or TimeoutException or OrleansException or IOException
                or DbException or OperationCanceledException or ObjectDisposedException)
            return;
        _all.Enqueue($"{formatter(state, exception)}: {exception}");
    }

    public void Dispose() => Close();
}
