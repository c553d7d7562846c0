using System.Collections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;

namespace OpSync.Hosting;

/// <summary>Masks secrets in the message, fields and exception of each log entry, including those of libraries.</summary>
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
            if (!HasSecret(message) && !fields.Any(static f => HasSecret(f.Value?.ToString())))
            {
                inner.Log(logLevel, eventId, state, exception, formatter);
                return;
            }

            RedactedState redacted = new(Redactor.Redact(message),
            [
                .. fields.Select(static f => f.Value?.ToString() is { } text && HasSecret(text)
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
