using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace OpSync.SiloKit;

/// <summary>A logger that records each message.</summary>
internal sealed class LogLines<T> : ILogger<T>
{
    private readonly ConcurrentQueue<string> _all = [];

    public string[] All => [.. _all];

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        _all.Enqueue(formatter(state, exception));
}
