using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Json;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.Calls;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Nodes;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Fleet.Calls;

/// <summary>A silo's node link performs the final check of <see cref="NodeStepExecutor"/> against the real store.</summary>
public sealed class NodeLinksTests
{
    /// <summary>A height that only the test reads.</summary>
    private const ulong Height = 4_711;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(NodeKind.Engine)]
    [InlineData(NodeKind.OpNode)]
    public async Task Observed_node_receives_no_call_even_if_a_driver_decides_to_change_it(NodeKind kind)
    {
        await using SiloWorld world = await NodeFixture.StartAsync(3);
        await using RpcEndpoint server = new(TestChain.Id, static _ => null) { Method = static _ => "\"result\":null" };
        NodeSetup setup = new() { ChainId = TestChain.Id, Kind = kind, Url = $"{server.Url}" };
        NodeStep[] steps =
        [
            new NodeStep.Push(1, 1, null), new NodeStep.Resend(TestChain.Right.IdAt(1)),
            kind == NodeKind.Engine ? new NodeStep.UpdateForkchoice(TestChain.Right.IdAt(1), null, null) : new NodeStep.Reset(),
        ];
        INodeLinks links = world.Service<INodeLinks>();

        foreach (NodeStep step in steps) await links.DoAsync(NodePorts.AddressOf(setup.AsReadOnly()), step, Token);
        Assert.Equal(0, server.Requests);

        foreach (NodeStep step in steps) await links.DoAsync(NodePorts.AddressOf(setup), step, Token);
        Assert.InRange(server.Requests, steps.Length, int.MaxValue);
    }

    /// <summary>After a freeze, another silo may have taken over the node, and paused it.</summary>
    [Fact]
    public async Task Batch_ends_after_a_call_during_which_the_process_was_frozen()
    {
        await using SiloWorld world = await NodeFixture.StartAsync(3);
        FakeTime clock = new();
        await using RpcEndpoint server = new(TestChain.Id, static _ => null)
        {
            Method = _ =>
            {
                clock.Advance(FencingEpoch.FrozenAfter);
                return "\"result\":null";
            },
        };
        NodeLinks links = ActivatorUtilities.CreateInstance<NodeLinks>(world.Service<IServiceProvider>(), clock);
        NodeAddress node = new(TestChain.Id, NodeKind.OpNode, server.Url, JwtSecret: null);

        NodeStepResult result = await links.DoAsync(node, new NodeStep.Push(1, 3, null), Token);

        Assert.Equal(1, Assert.IsType<NodeStepResult.Pushed>(result).Count);
    }

    [Fact]
    public async Task Time_that_a_poll_waits_for_the_store_is_not_attributed_to_the_node()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions { Time = PatientTime.Instance });
        FakeTime clock = new();
        OwnWaitTimer ownWaits = new(clock);
        await using RpcEndpoint server = new(TestChain.Id, static _ => null)
        {
            Method = _ =>
            {
                clock.Advance(TimeSpan.FromSeconds(1));
                return "\"result\":null";
            },
        };
        TaskCompletionSource slowRead = new(TaskCreationOptions.RunContinuationsAsynchronously);
        world.Store.BeforeLookup = slowRead.Task;
        NodeAddress node = new(TestChain.Id, NodeKind.Engine, server.Url, JwtSecret: null);

        Task<NodeStepResult> poll = world.Service<INodeLinks>().DoAsync(node, new NodeStep.Compare(Height), ownWaits, Token);
        await SiloWorld.UntilAsync(() => Task.FromResult(world.Store.LookedUp.Contains(Height)), "The store was not read.");
        clock.Advance(TimeSpan.FromSeconds(60));
        slowRead.SetResult();
        await poll;

        Assert.NotEqual(TimeSpan.FromSeconds(60), clock.Elapsed);
        Assert.Equal(TimeSpan.FromSeconds(60), ownWaits.Elapsed);
    }

    [Fact]
    public async Task Client_is_not_sent_a_finalized_block_that_is_not_finalized_in_the_store()
    {
        TestChain right = TestChain.Right;
        await using SiloWorld world = await SiloWorld.StartAsync();
        await world.Store.AppendAsync(right.ItemsOf(1, 10, TrustRank.Finalized), Token);
        await world.Store.AppendAsync(right.ItemsOf(11, 20, TrustRank.Safe), Token);
        await world.Store.AppendAsync(right.ItemsOf(21, 30, TrustRank.Signed), Token);
        await using ScriptedEngine engine = new(right.Spec);
        NodeAddress node = new(TestChain.Id, NodeKind.Engine, engine.Url, new JwtSecret(engine.JwtSecret));
        NodeStep.UpdateForkchoice sound = new(right.IdAt(30), right.IdAt(20), right.IdAt(10));
        INodeLinks links = world.Service<INodeLinks>();

        Assert.IsType<NodeStepResult.Outdated>(await links.DoAsync(node, sound with { Finalized = right.IdAt(11) }, Token));
        Assert.Equal(0, engine.Orders);

        Assert.IsType<NodeStepResult.ForkchoiceUpdated>(await links.DoAsync(node, sound, Token));
        Assert.Equal(1, engine.Orders);
    }
}
