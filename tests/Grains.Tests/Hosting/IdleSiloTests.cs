using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Chains;
using OpSync.Silo.Cluster;
using OpSync.Silo.Hosting;
using OpSync.SiloKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Hosting;

public sealed class IdleSiloTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Standalone_silo_has_no_fast_periodic_timer_and_runs_no_work_for_other_silos()
    {
        using TempDirectory temp = new();
        await using DataDirectory data = DataDirectory.OpenWriter(temp.Path, ChainIdentity.Of(TestChain.Right.Spec));
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        TimerRecorder time = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        FastSiloStart.AddTo(builder.Services);
        builder.Services.AddSingleton<TimeProvider>(time);
        builder.AddOpSyncSilo(new SiloSettings
        {
            Chains = [new ServedChain(TestChain.Right.Spec, data.Blocks)],
            State = data.State,
            Identity = identity,
        });
        using IHost host = builder.Build();
        await host.StartAsync(Token);
        int runs = 0;

        Task loop = host.Services.GetRequiredService<ClusterMonitor>().RunWithOtherSilosAsync(
            ClusterMonitor.Period, _ => Task.FromResult(++runs), static _ => { },
            host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
        await host.StopAsync(Token);
        await loop;

        Assert.Equal(0, runs);
        Assert.NotEmpty(time.Periodic);
        Assert.DoesNotContain(time.Periodic, static timer => timer.Period < TimeSpan.FromMilliseconds(500));
    }

    private sealed class TimerRecorder : TimeProvider
    {
        public ConcurrentQueue<(Type? Owner, TimeSpan Period)> Periodic { get; } = [];

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (period > TimeSpan.Zero) Periodic.Enqueue((state?.GetType(), period));
            return PatientTime.Instance.CreateTimer(callback, state, dueTime, period);
        }
    }
}
