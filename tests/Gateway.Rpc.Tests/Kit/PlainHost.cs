using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Kit;

/// <summary>A host with default limits and no blocks, shared by the read-only tests of a class.</summary>
public sealed class PlainHost : IAsyncLifetime
{
    internal RpcHost Host { get; private set; } = null!;

    public async ValueTask InitializeAsync() => Host = await RpcHost.StartAsync(Samples.Settings());

    public ValueTask DisposeAsync() => Host.DisposeAsync();
}
