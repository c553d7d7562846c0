using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.SiloKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Hosting;

/// <summary>Hosted services stop in reverse order, and a graceful shutdown depends on it.</summary>
public sealed class ServiceOrderTests
{
    [Fact]
    public async Task Services_of_the_modules_start_between_those_of_the_core()
    {
        string[] expected =
        [
            "StoreWriter", "Verifier", "WebhookNotifier", "SiloHostedService", "HeadSourcePoller", "SwarmService",
            "GossipConnections", "SignerRefresher", "SiloEvacuator", "StoreMonitor", "NodeSourceRegistrar",
            "HealthMonitorService",
        ];
        using TempDirectory temp = new();
        await using DataDirectory data = DataDirectory.OpenWriter(temp.Path, ChainIdentity.Of(TestChain.Right.Spec));
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        FastSiloStart.AddTo(builder.Services);
        builder.AddOpSyncSilo(new SiloSettings
        {
            Chains = [new ServedChain(TestChain.Right.Spec, data.Blocks)],
            State = data.State,
            Identity = identity,
        });
        using IHost host = builder.Build();

        IEnumerable<string> names = host.Services.GetServices<IHostedService>().Select(static s => s.GetType().Name);

        Assert.Equal(expected, names.Where(expected.Contains));
    }
}
