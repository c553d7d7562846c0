using OpSync.SiloKit;
using OpSync.TestKit;

namespace OpSync.Gateway.Rpc.Tests.Kit;

/// <summary>A host with default limits and no blocks, shared by the read-only tests of a class.</summary>
public sealed class PlainHost : Fixture
{
    internal RpcHost Host { get; private set; } = null!;

    protected override async ValueTask StartAsync() => Host = await RpcHost.StartAsync(Samples.Settings());

    protected override ValueTask StopAsync() => Host.DisposeAsync();
}
