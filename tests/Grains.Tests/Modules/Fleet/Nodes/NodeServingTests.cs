using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Fleet.Restarts;
using OpSync.Modules.Health.Rules;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;
using static OpSync.Grains.Tests.Modules.Fleet.NodeFixture;

namespace OpSync.Grains.Tests.Modules.Fleet.Nodes;

/// <summary>The observations behind health checks and rolling restarts, and their incidents.</summary>
public sealed class NodeServingTests
{
    private static readonly NodeReport Standby = new() { Name = "a", ChainId = 10, Address = "", State = NodeState.Standby };

    [Fact]
    public async Task Any_silo_reads_the_head_and_both_ports_of_a_node()
    {
        await using SiloWorld world = await StartAsync(20);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await using ScriptedEngine rpc = engine.OpenRpcPort();
        await world.Grains.GetNodeRegistry().Add("replica");
        INodeGrain node = await FeedAsync(world, engine, "http", isSoleDriver: true);
        await node.Configure((await node.GetOverrides())!.Setup with { Rpc = $"{rpc.Url}" });
        INodeReaderGrain reader = world.Grains.GetGrain<INodeReaderGrain>(0);
        await TestTime.UntilAsync(
            () => reader.Read("replica"), static n => n is { Head.Number: 20, RpcPort: RpcPortStatus.Responding });

        rpc.IsUp = false;
        engine.IsUp = false;

        await TestTime.UntilAsync(
            () => reader.Read("replica"), static n => n is { IsSilent: true, RpcPort: RpcPortStatus.Closed });
        Assert.Null(await reader.Read("unknown"));
    }

    [Fact]
    public async Task Execution_time_is_forgotten_when_another_driver_takes_over()
    {
        await using SiloWorld world = await StartAsync(20);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = await FeedAsync(world, engine, "http");
        await TestTime.UntilAsync(node.GetReport, static n => HasAll(n) && n!.BlockSeconds is not null);

        await TestTime.UntilAsync(
            async () =>
            {
                NodeReport report = (await node.GetReport())!;
                engine.Do(model =>
                {
                    if (report.Head != model.Head) return;
                    model.NewPayload(TestChain.Right.IdAt(model.Head.Number + 1), model.Head.Hash);
                    model.Choose(TestChain.Right.IdAt(model.Head.Number + 1), null, null);
                });
                return report;
            },
            static n => n is { State: NodeState.Standby, BlockSeconds: null });
    }

    /// <remarks>
    /// A killed process resets its connections. <see cref="ScriptedEngine"/> stops gracefully instead, and may answer a request
    /// in flight with "Connection: close", as a running server also does after some requests.
    /// </remarks>
    [Fact]
    public async Task Restart_detector_notices_an_instant_restart_and_nothing_else()
    {
        await using SiloWorld world = await StartAsync(1);
        ConcurrentQueue<IConnectionLifetimeFeature> requests = new();
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static k => k.Listen(IPAddress.Loopback, 0));
        await using WebApplication node = builder.Build();
        node.Run(context =>
        {
            requests.Enqueue(context.Features.GetRequiredFeature<IConnectionLifetimeFeature>());
            return context.Response.WriteAsync("""{"jsonrpc":"2.0","id":1,"result":"0xa"}""");
        });
        await node.StartAsync(Token);
        NodeSetup setup = new() { ChainId = TestChain.Id, Kind = NodeKind.Engine, Url = node.Urls.Single() };
        using CancellationTokenSource stop = new();
        TaskCompletionSource restarted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = world.Service<IProcessRestartDetector>()
            .RunAsync(NodePorts.AddressOf(setup), () => restarted.TrySetResult(), stop.Token);
        await TestTime.UntilAsync(() => Task.FromResult(requests.Count), static n => n > 5);
        Assert.False(restarted.Task.IsCompleted);

        requests.Last().Abort();

        await restarted.Task.WaitAsync(TestTime.Max, Token);
        await stop.CancelAsync();
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData(NodeState.Standby, true)]
    [InlineData(NodeState.AtTip, false)]
    public void Other_instance_of_a_pair_does_not_count_as_the_own_driver(NodeState? remote, bool expected)
    {
        NodeReport? other = remote is { } state ? Standby with { State = state } : null;
        Assert.Equal(expected, FleetNodeMapper.Map(Standby, isFresh: true, isDrained: false, other, []).HasOwnDriver);
    }

    [Theory]
    [InlineData(RpcPortStatus.Closed, false, false, "nodeRpcClosed")]
    [InlineData(RpcPortStatus.Closed, true, false, null)]   // reported as unreachable
    [InlineData(RpcPortStatus.Mismatch, false, false, "nodeRpcMismatch")]
    [InlineData(RpcPortStatus.Responding, false, true, "nodeDiverged")]
    [InlineData(RpcPortStatus.Unknown, false, false, null)]
    public void Node_in_sync_has_an_incident_if_it_does_not_serve(RpcPortStatus rpc, bool isSilent, bool isExcluded, string? code)
    {
        NodeReport node = Standby with { RpcPort = rpc, IsSilent = isSilent, IsOnExcludedBranch = isExcluded };
        Assert.Equal(code, NodeServingRules.Evaluate(node, fleet: null).SingleOrDefault()?.Code);
    }

    [Fact]
    public void Stale_replica_may_serve_unless_another_is_current_and_never_counts_as_available()
    {
        NodeReport stale = Standby with { State = NodeState.Ahead, Head = TestChain.Right.IdAt(5), LateSeconds = 100 };
        NodeReport current = stale with { Head = TestChain.Right.IdAt(55), LateSeconds = 0 };

        Assert.True(FleetNodeMapper.Map(stale, isFresh: true, isDrained: false, null, []) is { MayServe: true, IsAtTip: false });
        Assert.False(FleetNodeMapper.Map(stale, isFresh: true, isDrained: false, null, [current.ToObservation()]).MayServe);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_discovered_pod_is_expected_to_have_its_op_node_at_a_new_address(bool isPod)
    {
        NodeSetup setup = new() { ChainId = 10, Kind = NodeKind.Engine, Url = "http://old.invalid", HasStartupGrace = isPod };
        NodeSetup moved = setup with { Url = "http://new.invalid" };
        NodeDocument node = new NodeDocument().WithSetup(setup);

        Assert.False(node.WithSetup(moved).IsStandby);
        Assert.Equal(isPod, (node with { IsStandby = true }).WithSetup(moved).IsStandby);
        Assert.Equal(isPod, (node with { OpenFailover = new(1, default, 7) }).AfterRemoval().WithSetup(moved).IsStandby);
    }

    [Fact]
    public void Planned_restarts_are_no_crash_loop()
    {
        NodeReport node = Standby with { RecentRestarts = 3 };
        Assert.Empty(NodeStabilityRules.Evaluate(node, [], default, isPaired: false, ["a", "a", "a"]));
        Assert.Single(NodeStabilityRules.Evaluate(node, [], default, isPaired: false, ["b", "b", "b"]));
    }
}
