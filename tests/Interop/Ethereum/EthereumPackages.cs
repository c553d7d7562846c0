using OpSync.TestKit;

namespace OpSync.Interop.Ethereum;

/// <summary>Installs anvil and the client libraries before a test starts, so that the time does not count as a hang.</summary>
public sealed class EthereumPackages : Fixture
{
    protected override async ValueTask StartAsync() => await JsEnvironment.InstallAsync("ethereum");

    protected override ValueTask StopAsync() => ValueTask.CompletedTask;
}
