using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

[assembly: AssemblyFixture(typeof(SharedTestGateway))]

namespace OpSync.Gateway.Tests.Kit;

/// <summary>Shared gateways for read-only tests, because starting one costs more than querying it.</summary>
public sealed class SharedTestGateway : Fixture
{
    private static readonly ConcurrentDictionary<string, Lazy<Task<TestGateway>>> Doors = new();
    private static readonly Lazy<Task<SiloWorld>> Silo = new(static () => SiloWorld.StartAsync());

    /// <summary>Returns the empty silo of the gateways that differ only in their own settings or stubs.</summary>
    internal static Task<SiloWorld> GetSiloAsync() => Silo.Value;

    /// <summary>Returns the gateway with default settings.</summary>
    internal static Task<TestGateway> GetAsync() => GetAsync(static () => TestGateway.OpenAsync(), "");

    /// <summary>Returns the gateway that has synced blocks 1 to 10 from the peer "honest".</summary>
    internal static Task<TestGateway> GetFilledAsync() => GetAsync(static async () =>
    {
        TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.FillAsync(1, 10);
        return gateway;
    });

    /// <summary>Returns a gateway shared by all cases of a test.</summary>
    internal static Task<TestGateway> GetAsync(Func<Task<TestGateway>> open, [CallerMemberName] string test = "") =>
        Doors.GetOrAdd(test, _ => new Lazy<Task<TestGateway>>(() => ShareAsync(open))).Value;

    private static async Task<TestGateway> ShareAsync(Func<Task<TestGateway>> open)
    {
        TestGateway gateway = await open();
        gateway.IsShared = true;
        return gateway;
    }

    /// <inheritdoc/>
    protected override async ValueTask StopAsync()
    {
        foreach (Lazy<Task<TestGateway>> gateway in Doors.Values) await (await gateway.Value).DisposeAsync();
        if (Silo.IsValueCreated) await (await Silo.Value).DisposeAsync();
    }
}
