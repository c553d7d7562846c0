using System.Collections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;

namespace OpSync.Hosting;

/// <summary>Masks secrets in the message, fields and exception of each log entry, including those of libraries.</summary>
/// <remarks>Also repeats a renamed field under its released name, which log queries may still use.</remarks>
internal sealed class RedactingLoggerFactory(LoggerFactory inner) : ILoggerFactory
{
    public static void AddTo(IServiceCollection services) =>
        services.AddSingleton<LoggerFactory>().Replace(ServiceDescriptor.Singleton<ILoggerFactory, RedactingLoggerFactory>());

    public ILogger CreateLogger(string categoryName) => new Logger(inner.CreateLogger(categoryName));

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
        // The container disposes the inner factory.
    }

    private static bool HasSecret(string? text) => text is not null && Redactor.Redact(text) != text;

    /// <summary>Returns the name that a field of an event had in 0.1.0; null if it is unchanged.</summary>
    private static string? ReleasedName(int eventId, string field) => (eventId, field) switch
    {
        (2001 or 2002 or 2052 or 5041 or 7002, "PeerId") => "Peer",
        (5003, "Reason") => "Fault",
        (5004 or 5005 or 5012 or 5014 or 5015 or 5017 or 5019 or 5021 or 5022, "Reason") => "Problem",
        (5040 or 5043 or 5045 or 5049 or 5051, "Reason") => "Problem",
        (9500 or 9501, "NodeId") => "Node",
        _ => null,
    };

    private sealed class Logger(ILogger inner) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!inner.IsEnabled(logLevel)) return;
            string message = formatter(state, exception);
            IEnumerable<KeyValuePair<string, object?>> fields = state as IEnumerable<KeyValuePair<string, object?>> ?? [];
            if (exception is not null && HasSecret(exception.ToString())) exception = new RedactedException(exception);
            List<KeyValuePair<string, object?>> aliases = [];
            foreach ((string key, object? value) in fields)
            {
                if (ReleasedName(eventId.Id, key) is { } name) aliases.Add(KeyValuePair.Create(name, value));
            }

            if (aliases.Count == 0 && !HasSecret(message) && !fields.Any(static f => HasSecret(f.Value?.ToString())))
            {
                inner.Log(logLevel, eventId, state, exception, formatter);
                return;
            }

            RedactedState redacted = new(Redactor.Redact(message),
            [
                .. aliases.Concat(fields).Select(static f => f.Value?.ToString() is { } text && HasSecret(text)
                    ? KeyValuePair.Create(f.Key, (object?)Redactor.Redact(text)) : f),
            ]);
            inner.Log(logLevel, eventId, redacted, exception, static (s, _) => s.ToString());
        }
    }

    private sealed class RedactedState(string message, List<KeyValuePair<string, object?>> fields)
        : IReadOnlyList<KeyValuePair<string, object?>>
    {
        public int Count => fields.Count;

        public KeyValuePair<string, object?> this[int index] => fields[index];

        public IEnumerator<KeyValuePair<string, object?>> GetEnumerator() => fields.GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

        public override string ToString() => message;
    }

    private sealed class RedactedException(Exception original) : Exception(Redactor.Redact(original.Message))
    {
        private readonly string _text = Redactor.Redact(original.ToString());

        public override string ToString() => _text;
    }
}
