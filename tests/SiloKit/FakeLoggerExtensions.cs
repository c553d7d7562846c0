using Microsoft.Extensions.Logging.Testing;

namespace OpSync.SiloKit;

internal static class FakeLoggerExtensions
{
    /// <summary>Returns the messages that were logged so far.</summary>
    public static string[] Messages(this FakeLogger log) => [.. log.Collector.GetSnapshot().Select(static r => r.Message)];
}
