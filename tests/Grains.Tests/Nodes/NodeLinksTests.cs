using OpSync.Codec.Json;
using OpSync.SiloKit;
using OpSync.Sync.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Nodes;

/// <summary>A silo's node link performs the final check of <see cref="NodeStepExecutor"/> against the real store.</summary>
public sealed class NodeLinksTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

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
