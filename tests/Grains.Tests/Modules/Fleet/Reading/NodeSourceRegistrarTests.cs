using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Grains.Cluster;
using OpSync.Silo.Cluster;
using OpSync.Silo.Fetching;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Fleet.Reading;

/// <summary>Each silo's periodic snapshot of all nodes.</summary>
public sealed class NodeSourceRegistrarTests
{
    [Fact]
    public async Task Settings_with_the_secret_are_requested_only_after_a_change()
    {
        CallCounter<INodeGrain> calls = new();
        await using SiloWorld world = await NodeFixture.StartAsync(
            3, options: new WorldOptions { Services = services => services.AddSingleton<IIncomingGrainCallFilter>(calls) });
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await NodeFixture.FeedAsync(world, engine, "http");
        await world.Grains.GetNodeRegistry().Add("replica");
        NodeSnapshotCache snapshots = world.Service<NodeSnapshotCache>();

        NodeReport first = await NextSnapshotAsync(snapshots, null);
        await NextSnapshotAsync(snapshots, await NextSnapshotAsync(snapshots, first));
        Assert.Single(calls.Methods, nameof(INodeGrain.GetOverrides));

        await NodeFixture.FeedAsync(world, engine, "http", isSoleDriver: true);
        await SiloWorld.UntilAsync(
            () => Task.FromResult(snapshots.Find("replica") is { Setup.IsSoleDriver: true }), "The change was not noticed.");
    }

    [Fact]
    public async Task Registered_peer_grain_is_not_polled_but_is_reactivated_by_the_next_refresh()
    {
        CallCounter<IPeerGrain> calls = new();
        await using SiloWorld world = await NodeFixture.StartAsync(3, options: new WorldOptions
        {
            Services = services =>
            {
                services.AddSingleton<IIncomingGrainCallFilter>(calls);
                new ReloadableOptions<NodeSourceOptions>(new NodeSourceOptions(IsOn: true)).AddTo(services);
            },
        });
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await NodeFixture.FeedAsync(world, engine, "http");
        await world.Grains.GetNodeRegistry().Add("replica");
        NodeSnapshotCache snapshots = world.Service<NodeSnapshotCache>();
        IPeerGrain peer = world.Grains.GetPeer(NodeSourceKey.Of("replica").Value);

        await TestTime.UntilAsync(CountPollsOfNextRefreshAsync, static polls => polls == 0);
        await world.Silos.DeactivateAsync(peer);
        await CountPollsOfNextRefreshAsync();

        Assert.NotNull(world.Service<LocalActivations>().Find(peer));

        // A refresh takes its snapshot first, and has ended once there is another one.
        async Task<int> CountPollsOfNextRefreshAsync()
        {
            int before = calls.Methods.Count(static m => m == nameof(IPeerGrain.GetReport));
            await NextSnapshotAsync(snapshots, await NextSnapshotAsync(snapshots, snapshots.Find("replica")?.Report));
            return calls.Methods.Count(static m => m == nameof(IPeerGrain.GetReport)) - before;
        }
    }

    private static async Task<NodeReport> NextSnapshotAsync(NodeSnapshotCache snapshots, NodeReport? previous) =>
        (await TestTime.UntilAsync(
            () => Task.FromResult(snapshots.Find("replica")?.Report), report => !ReferenceEquals(report, previous)))!;

    private sealed class CallCounter<TGrain> : IIncomingGrainCallFilter
    {
        public ConcurrentQueue<string> Methods { get; } = [];

        public Task Invoke(IIncomingGrainCallContext context)
        {
            if (context.Grain is TGrain) Methods.Enqueue(context.InterfaceMethod.Name);
            return context.Invoke();
        }
    }
}
