using OpSync.SiloKit;
using OpSync.TestKit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>Kill tests on a data directory.</summary>
[Long]
public sealed class KillTests : KillContract
{
    private protected override Task<SiloWorld> StartAsync(WorldOptions options) => SiloWorld.StartAsync(options);
}
