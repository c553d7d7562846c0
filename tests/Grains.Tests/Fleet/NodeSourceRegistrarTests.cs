using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Cluster;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Fleet;

/// <summary>Each silo's periodic snapshot of all nodes.</summary>
public sealed class NodeSourceRegistrarTests
{
    [Fact]
    public async Task Settings_with_the_secret_are_requested_only_after_a_change()
    {
        CallCounter calls = new();
        await using SiloWorld world = await NodeFixture.StartAsync(
            3, options: new WorldOptions { Services = services => services.AddSingleton<IIncomingGrainCallFilter>(calls) });
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await NodeFixture.FeedAsync(world, engine, "http");
        await world.Grains.GetNodeRegistry().Add("replica");
        NodeSnapshotCache snapshots = world.Service<NodeSnapshotCache>();

        NodeReport first = await NextSnapshotAsync(null);
        await NextSnapshotAsync(await NextSnapshotAsync(first));
        Assert.Single(calls.Methods, nameof(INodeGrain.GetOverrides));

        await NodeFixture.FeedAsync(world, engine, "http", isSoleDriver: true);
        await SiloWorld.UntilAsync(
            () => Task.FromResult(snapshots.Find("replica") is { Setup.IsSoleDriver: true }), "The change was not noticed.");

        async Task<NodeReport> NextSnapshotAsync(NodeReport? previous) => (await TestTime.UntilAsync(
            () => Task.FromResult(snapshots.Find("replica")?.Report), report => !ReferenceEquals(report, previous)))!;
    }

    private sealed class CallCounter : IIncomingGrainCallFilter
    {
        public ConcurrentQueue<string> Methods { get; } = [];

        public Task Invoke(IIncomingGrainCallContext context)
        {
            if (context.Grain is INodeGrain) Methods.Enqueue(context.InterfaceMethod.Name);
            return context.Invoke();
        }
    }
}
