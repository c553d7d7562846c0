using OpSync.TestKit;

namespace OpSync.Interop.Ethereum;

/// <summary>Installs ponder before its test starts. On a busy machine, that takes half of the time that a test may run.</summary>
public sealed class PonderPackages : Fixture
{
    protected override async ValueTask StartAsync() => await JsEnvironment.InstallAsync("ponder");

    protected override ValueTask StopAsync() => ValueTask.CompletedTask;
}
