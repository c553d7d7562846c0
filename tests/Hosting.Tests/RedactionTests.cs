using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using Xunit;

namespace OpSync.Hosting.Tests;

public sealed class RedactionTests
{
    private readonly string _key = $"K{Guid.NewGuid():N}";

    [Theory]
    [InlineData("https://rpc.example/optimism-mainnet/{0}", "no route /optimism-mainnet/{0}", "no route /optimism-mainnet/***")]
    [InlineData("https://rpc.example/?network=optimism&key={0}", "optimism: bad key '{0}'", "optimism: bad key '***'")]
    [InlineData("https://user:{0}%21@rpc.example", "wrong password {0}!", "wrong password ***")]
    [InlineData("https://{0}@rpc.example", "https://{0}@rpc.example", "https://***@rpc.example")]
    public void Text_that_repeats_part_of_a_url_loses_only_the_secret(string url, string text, string expected)
    {
        Redactor.Register(new Uri(url.Replace("{0}", _key, StringComparison.Ordinal)));

        Assert.Equal(expected, Redactor.Redact(text.Replace("{0}", _key, StringComparison.Ordinal)));
    }

    [Fact]
    public void Log_entry_is_masked_in_its_message_fields_and_inner_exception()
    {
        Redactor.Register(_key);
        Recorder recorder = new();
        IServiceCollection services = new ServiceCollection().AddLogging(l => l.AddProvider(recorder));
        RedactingLoggerFactory.AddTo(services);
        using ServiceProvider provider = services.BuildServiceProvider();

        LoggerMessage.Define<string, int>(LogLevel.Warning, 1, "Call failed: {Reason} ({Status})")(
            provider.GetRequiredService<ILogger<RedactionTests>>(), $"bad {_key}", 401,
            new IOException("outer", new IOException(_key)));

        Assert.Equal("Call failed: bad *** (401)", recorder.Message);
        Assert.Equal(("bad ***", 401), ((string)recorder.Fields["Reason"]!, (int)recorder.Fields["Status"]!));
        Assert.Contains("IOException: ***", recorder.Exception, StringComparison.Ordinal);
    }

    private sealed class Recorder : ILoggerProvider, ILogger
    {
        public string? Message { get; private set; }

        public string? Exception { get; private set; }

        public Dictionary<string, object?> Fields { get; private set; } = [];

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            (Message, Exception, Fields) =
                (formatter(state, exception), exception?.ToString(), new((IEnumerable<KeyValuePair<string, object?>>)state!));

        public void Dispose()
        {
        }
    }
}
