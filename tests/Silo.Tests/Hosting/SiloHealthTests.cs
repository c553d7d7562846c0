using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Codec.OpStack;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Hosting;
using OpSync.SiloKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Hosting;

/// <summary>An orchestrator removes a silo that is not ready for reads from service for all its chains.</summary>
public sealed class SiloHealthTests : IDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("opsync-health-").FullName;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_path, recursive: true);

    [Fact]
    public async Task Silo_is_ready_for_reads_while_the_store_of_any_chain_responds()
    {
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        ChainSpec own = TestChain.Right.Spec;
        ChainSpec other = new(4_711, own.Genesis, own.GenesisTime, own.L1Genesis, own.Forks, own.BlockTimes);
        await using DataDirectory one = DataDirectory.OpenWriter(Path.Combine(_path, "1"), ChainIdentity.Of(own));
        await using DataDirectory two = DataDirectory.OpenWriter(Path.Combine(_path, "2"), ChainIdentity.Of(other));
        TestStore first = new(one.Blocks), second = new(two.Blocks);
        HostApplicationBuilderSettings settings = new() { DisableDefaults = true };
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(settings);
        FastSiloStart.AddTo(builder.Services);
        builder.AddOpSyncSilo(
            new SiloSettings { Chains = [new(own, first), new(other, second)], State = one.State, Identity = identity });
        using IHost host = builder.Build();
        await host.StartAsync(Token);
        SiloHealth health = host.Services.GetRequiredService<SiloHealth>();

        TaskCompletionSource silence = new(TaskCreationOptions.RunContinuationsAsynchronously);
        first.BeforeRoom = silence.Task;
        await TestTime.UntilAsync(health.CheckReadsAsync, static problems => problems.Count == 0);

        silence.SetException(new IOException("The disk is gone."));
        Assert.Contains($"store of chain {own.ChainId}: failed; see the log", await health.CheckReadyAsync());
        second.BeforeRoom = silence.Task;
        Assert.Equal(2, (await health.CheckReadsAsync()).Count);
        (first.BeforeRoom, second.BeforeRoom) = (Task.CompletedTask, Task.CompletedTask);
        await host.StopAsync(Token);
    }
}
