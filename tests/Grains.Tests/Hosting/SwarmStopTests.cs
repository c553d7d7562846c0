using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Peers;
using OpSync.SiloKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Hosting;

/// <summary>Shutdown of a silo's swarm, which peers may delay.</summary>
public sealed class SwarmStopTests
{
    private const string Protocol = "/test/never/1";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Stop_past_its_deadline_does_not_wait_for_a_hung_handler()
    {
        FakeTime time = new();
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519), other = PeerIdentity.Create(KeyType.Ed25519);
        using TempDirectory temp = new();
        await using DataDirectory data = DataDirectory.OpenWriter(temp.Path, ChainIdentity.Of(TestChain.Right.Spec));
        using IHost silo = BuildSilo(data, identity, time);
        SwarmService service = silo.Services.GetServices<IHostedService>().OfType<SwarmService>().Single();
        SwarmHolder holder = silo.Services.GetRequiredService<SwarmHolder>();
        holder.Set(new Swarm(new SwarmOptions(), identity, NullLogger.Instance, time));
        TaskCompletionSource begun = new(), end = new();
        holder.Value.Handle(Protocol, async (_, _) =>
        {
            begun.SetResult();
            await end.Task;
        });
        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen));
        await holder.Value.ListenAsync(listen, Token);
        await using Swarm client = new(new SwarmOptions(), other, NullLogger.Instance, PatientTime.Instance);
        await client.DialAsync(identity.Id, holder.Value.ListenAddresses, Token);
        OpenResult opened = await client.OpenStreamAsync(identity.Id, [Protocol], Token);
        Assert.True(opened.IsOpened);
        await opened.Stream.WriteAsync(new byte[1], Token);   // the remote side may not see the stream before the first write
        await begun.Task.WaitAsync(TestTime.Max, Token);

        await service.StopAsync(new CancellationToken(canceled: true)).WaitAsync(TestTime.Max, Token);

        Task ended = holder.Value.DisposeAsync().AsTask();
        Assert.False(ended.IsCompleted);   // the swarm's own timeout has not expired
        end.SetResult();
        await SiloWorld.UntilAsync(
            () =>
            {
                time.Advance(TimeSpan.FromSeconds(1));
                return Task.FromResult(ended.IsCompleted);
            },
            "The swarm does not end.");
    }

    /// <summary>Composes a silo's services without starting them.</summary>
    private static IHost BuildSilo(DataDirectory data, PeerIdentity identity, TimeProvider time)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        FastSiloStart.AddTo(builder.Services);
        builder.Services.AddSingleton(time);
        builder.AddOpSyncSilo(new SiloSettings
        {
            Chains = [new ServedChain(TestChain.Right.Spec, data.Blocks)],
            State = data.State,
            Identity = identity,
        });
        return builder.Build();
    }
}
