using OpSync.Codec.Json;
using OpSync.Grains.Tests.Kit;
using OpSync.Sync.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Nodes;

/// <summary>The worlds with clients have a stand-in for the link, so its own last check is tested here.</summary>
public sealed class NodeLinksTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Client_hears_of_no_head_that_the_store_has_lost_since_it_was_chosen()
    {
        TestChain right = TestChain.Right, dead = TestChain.Wrong;
        await using World world = await World.StartAsync();
        await world.Store.AppendAsync(right.ItemsOf(1, 10, TrustRank.Finalized), Token);
        await world.Store.AppendAsync(right.ItemsOf(11, 20, TrustRank.Safe), Token);
        await world.Store.AppendAsync(right.ItemsOf(21, 30, TrustRank.Signed), Token);
        await using ScriptedEngine engine = new(right.Spec);
        NodeAddress node = new(TestChain.Id, NodeKind.Engine, engine.Url, new JwtSecret(engine.JwtSecret));
        NodeStep.Choose sound = new(right.IdAt(30), right.IdAt(20), right.IdAt(10));
        NodeStep.Choose[] outdated =
        [
            sound with { Head = dead.IdAt(30) }, sound with { Head = right.IdAt(31) },
            sound with { Safe = dead.IdAt(20) }, sound with { Safe = right.IdAt(21) },
            sound with { Finalized = dead.IdAt(10) }, sound with { Finalized = right.IdAt(11) },
        ];
        INodeLinks links = world.Service<INodeLinks>();

        foreach (NodeStep.Choose heads in outdated) Assert.IsType<NodeReply.Outdated>(await links.DoAsync(node, heads, Token));
        Assert.Equal(0, engine.Orders);

        Assert.IsType<NodeReply.Chosen>(await links.DoAsync(node, sound, Token));
        Assert.Equal(1, engine.Orders);
    }
}
