using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Orleans.TestingHost;
using Xunit;

namespace OpSync.Grains.Tests.Peers;

/// <summary>Behavior that requires several silos.</summary>
public sealed class ClusterTests
{
    private const ulong First = 1, Last = 600;

    [Long]
    [Fact]
    public async Task Range_continues_when_its_silo_is_killed()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Silos = 3, Peers = new PeerPolicyOptions { Rate = 200, Burst = 60, LearnsRate = false } });
        ScriptedPeer[] peers =
        [
            ScriptedPeer.Honest("honest-1"), ScriptedPeer.Honest("honest-2"),
            ScriptedPeer.Slow("slow", TimeSpan.FromMilliseconds(5))
        ];
        await world.AddAsync(peers);
        string range = await world.PostAsync(First, Last);
        await world.UntilAsync(range, r => r.Stored > 50);
        HashSet<ulong> durable = [.. world.Store.Durable.Keys];
        int asked = world.ScriptedPeers.Log.Length;

        await KillHolderAsync(world, world.Range(range));
        RangeReport report = await world.EndAsync(range);

        Assert.Equal(RangeState.Complete, report.State);
        await world.AssertHoldsAsync(First, Last);
        Assert.DoesNotContain(world.ScriptedPeers.Log.Skip(asked), a => durable.Contains(a.Number));
        Assert.Equal(2, world.Silos.Services.Count);
        foreach (ScriptedPeer peer in peers)
        {
            PeerReport reported = await world.Peer(peer.Id).GetReport();
            Assert.Equal((0L, 0L, null), (reported.Malformed, reported.Rejected, reported.BannedUntil));
        }
    }

    [Fact]
    public async Task Range_completes_after_the_silos_of_the_chain_and_peer_grains_are_killed()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions { Silos = 3 });
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        await KillHolderAsync(world, world.Chain);
        await KillHolderAsync(world, world.Peer("honest"));
        Assert.InRange(world.Silos.Services.Count, 1, 2);

        RangeReport report = await world.EndAsync(await world.PostAsync(First, 100));

        Assert.Equal(RangeState.Complete, report.State);
        await world.AssertHoldsAsync(First, 100);
    }

    [Fact]
    public async Task Range_stores_each_block_once_when_responses_and_acks_are_redelivered_late()
    {
        Echo echo = new();
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Silos = 3, Services = services => services.AddSingleton<IOutgoingGrainCallFilter>(echo) });
        await world.AddAsync(ScriptedPeer.Honest("honest-1"), ScriptedPeer.Honest("honest-2"));

        string range = await world.PostAsync(First, Last);
        RangeReport report = await world.EndAsync(range);
        await echo.SaidAsync();

        Assert.Equal((RangeState.Complete, Last - First + 1), (report.State, report.Stored));
        Assert.True(echo.Count > 10, $"{echo.Count} replies came twice.");
        await world.AssertHoldsAsync(First, Last);
        Assert.Equal((long)(Last - First + 1), await world.Store.CountAsync(TestContext.Current.CancellationToken));
        Assert.Equal(report.Stored, (await world.Range(range).GetReport()).Stored);
        await world.BudgetReturnsAsync();
    }

    private static async Task KillHolderAsync(SiloWorld world, IAddressable grain)
    {
        // The grain may have died with a silo that was killed earlier.
        InProcessTestCluster cluster = world.Silos.Cluster;
        if (!cluster.TryGetGrainContext(grain.GetGrainId(), out IGrainContext? context) || cluster.GetActiveSilos().Count() == 1)
            return;
        world.ExpectFaults();
        await cluster.KillSiloAsync(cluster.GetSiloForAddress(context.Address.SiloAddress!)!);
    }

    /// <summary>Delivers every response to a range twice, the second time late and out of order.</summary>
    private sealed class Echo : IOutgoingGrainCallFilter
    {
        private static readonly AsyncLocal<bool> Again = new();
        private readonly List<Task> _said = [];
        private readonly Lock _lock = new();

        public int Count
        {
            get
            {
                lock (_lock) return _said.Count;
            }
        }

        public async Task Invoke(IOutgoingGrainCallContext context)
        {
            await context.Invoke();
            if (Again.Value || context.InterfaceMethod.DeclaringType != typeof(ISyncRangeGrain)) return;
            if (context.InterfaceMethod.Name is not (nameof(ISyncRangeGrain.Deliver) or nameof(ISyncRangeGrain.Acknowledge)))
                return;
            ISyncRangeGrain range = (ISyncRangeGrain)context.Grain;
            object? batch = context.Request.GetArgument(0);
            lock (_lock) _said.Add(RedeliverAsync(range, batch, _said.Count));
        }

        public Task SaidAsync()
        {
            lock (_lock) return Task.WhenAll(_said);
        }

        private static async Task RedeliverAsync(ISyncRangeGrain range, object? batch, int count)
        {
            Again.Value = true;
            await Task.Delay(TimeSpan.FromMilliseconds(20 + (count * 37 % 200)));
            if (batch is ReplyBatch replies) await range.Deliver(replies);
            else if (batch is AckBatch acks) await range.Acknowledge(acks);
        }
    }
}
