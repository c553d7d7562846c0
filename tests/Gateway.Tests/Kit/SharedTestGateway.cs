using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using OpSync.Gateway.Tests.Kit;
using Xunit;

[assembly: AssemblyFixture(typeof(SharedTestGateway))]

namespace OpSync.Gateway.Tests.Kit;

/// <summary>Shared gateways for read-only tests, because starting one costs more than querying it.</summary>
public sealed class SharedTestGateway : IAsyncDisposable
{
    private static readonly ConcurrentDictionary<string, Lazy<Task<TestGateway>>> s_doors = new();

    /// <summary>Returns the gateway with default settings.</summary>
    internal static Task<TestGateway> GetAsync() => GetAsync(static () => TestGateway.OpenAsync(), "");

    /// <summary>Returns a gateway shared by all cases of a test.</summary>
    internal static Task<TestGateway> GetAsync(Func<Task<TestGateway>> open, [CallerMemberName] string test = "") =>
        s_doors.GetOrAdd(test, _ => new Lazy<Task<TestGateway>>(() => ShareAsync(open))).Value;

    private static async Task<TestGateway> ShareAsync(Func<Task<TestGateway>> open)
    {
        TestGateway door = await open();
        door.IsShared = true;
        return door;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (Lazy<Task<TestGateway>> door in s_doors.Values) await (await door.Value).DisposeAsync();
    }
}
