using System.Text;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Nodes;
using OpSync.SiloKit;
using OpSync.SimulationKit.Fleet;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;
using static OpSync.Grains.Tests.Modules.Fleet.NodeFixture;

namespace OpSync.Grains.Tests.Modules.Fleet.Nodes;

/// <summary>The reported status and the stored settings of nodes.</summary>
public sealed class NodeReportTests
{
    [Fact]
    public async Task Node_in_a_backoff_reports_the_same_tip_as_the_others()
    {
        await using SiloWorld world = await StartAsync(300);
        await using ScriptedEngine good = new(TestChain.Right.Spec), foreign = new(TestChain.Right.Spec, chainId: 10);
        await ReportHeadsAsync(world, 300, 200, 100);
        INodeGrain first = await FeedAsync(world, good, "http"), second = await FeedAsync(world, foreign, "http", "foreign");
        await SiloWorld.UntilAsync(async () => HasAll(await first.GetReport()), () => $"{good.Model.Head}");
        await world.Store.AppendAsync(TestChain.Right.ItemsOf(301, 310, TrustRank.Signed), Token);
        await ReportHeadsAsync(world, 310, 200, 100);
        await SiloWorld.UntilAsync(async () => (await first.GetReport())!.Newest == 310, () => $"{good.Model.Head}");
        Assert.Equal(310UL, (await second.GetReport())!.Newest);
    }

    [Theory]
    [InlineData("runtime-admin", true)]
    [InlineData("metrics-only", false)]   // it sees the hardfork but does not apply it
    public async Task Base_node_reports_hardforks_announced_on_L1(string mode, bool isReady)
    {
        const ulong time = 1_900_000_000;
        await using SiloWorld world = await StartAsync(10);
        await using ScriptedOpNode opNode = new(TestChain.Right.Spec, kind: OpNodeKind.Base)
        {
            UpgradeReadiness = $$"""
                {"ready":false,"node_protocol_version":"1.5.6","mode":"{{mode}}","reason":null,"l1_block_number":7,"upgrades":[
                {"upgrade_id":"everest","required_protocol_version":"1.5.0","activation_timestamp":{{time}},"supported":true,
                "malformed":false,"would_halt":false}]}
                """,
        };
        INodeGrain node = world.Grains.GetNode("replica");
        await node.Configure(new NodeSetup { ChainId = TestChain.Id, Kind = NodeKind.OpNode, Url = opNode.Url.ToString() });
        await SiloWorld.UntilAsync(
            async () => (await node.GetReport())?.Announced is [{ Name: "Everest", Time: time }], "It tells of no upgrade.");
        Assert.Equal(isReady, (await node.GetReport())!.ForkTimes!.Contains(time));
    }

    /// <summary>The Engine API of op-reth does not report them.</summary>
    [Fact]
    public async Task Hardfork_times_of_reth_are_known_only_once_its_regular_RPC_URL_is_configured()
    {
        await using SiloWorld world = await StartAsync(10);
        await using ScriptedEngine engine = new(TestChain.Right.Spec, kind: ClientKind.Reth);
        await using ScriptedEngine ordinary = new(Networks.OpMainnet) { IsOrdinary = true };
        INodeGrain node = world.Grains.GetNode("replica");
        NodeSetup setup = new()
        {
            ChainId = TestChain.Id,
            Kind = NodeKind.Engine,
            Url = $"{engine.Url}",
            JwtSecret = engine.JwtSecret,
        };
        await node.Configure(setup);
        await SiloWorld.UntilAsync(async () => (await node.GetReport())?.Version == "reth", "It does not name its program.");
        Assert.Null((await node.GetReport())!.ForkTimes);
        await node.Configure(setup with { Rpc = $"{ordinary.Url}" });
        await SiloWorld.UntilAsync(
            async () => (await node.GetReport())?.ForkTimes?.Contains(Networks.OpMainnet.Forks[Fork.Lagoon]!.Value) == true,
            "Its hardfork readiness is unknown.");
    }

    [Theory]
    [InlineData("http")]
    public async Task Wrong_JWT_secret_is_reported(string scheme)
    {
        await using SiloWorld world = await StartAsync(1);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        INodeGrain node = await FeedAsync(world, engine, scheme, secret: Enumerable.Repeat((byte)1, 32));
        await SiloWorld.UntilAsync(
            async () => (await node.GetReport())!.Text.Contains("JWT", StringComparison.Ordinal), "The secret is not named.");
    }

    /// <summary>A copy of the state must not grant access to the node.</summary>
    [Fact]
    public async Task Node_URL_and_JWT_secret_are_stored_encrypted_and_unreadable_with_another_key()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        NodeSetup setup = new()
        {
            ChainId = TestChain.Id,
            Kind = NodeKind.Engine,
            Url = "http://user:password@127.0.0.1:9/path-key",
            JwtSecret = [.. Enumerable.Range(1, 32).Select(static i => (byte)i)],
        };
        await world.Grains.GetNode("replica").Configure(setup);
        StateRow stored = (await world.State!.ReadAsync(new StateKey("node", "replica", "node"), Token))!;
        string text = Encoding.UTF8.GetString(stored.Payload);
        Assert.DoesNotContain("password", text, StringComparison.Ordinal);
        Assert.DoesNotContain("path-key", text, StringComparison.Ordinal);
        Assert.DoesNotContain(Convert.ToBase64String(setup.JwtSecret), text, StringComparison.Ordinal);

        byte[] otherKey = [.. Enumerable.Repeat((byte)7, 32)];
        await using SiloWorld locked = await world.StartBesideAsync(new WorldOptions { SecretKey = otherKey });
        INodeGrain node = locked.Grains.GetNode("replica");
        Assert.Contains("add the node again", (await node.GetReport())!.Text, StringComparison.Ordinal);
        await node.Configure(setup);
        Assert.Equal(TestChain.Id, (await node.GetReport())!.ChainId);
    }
}
