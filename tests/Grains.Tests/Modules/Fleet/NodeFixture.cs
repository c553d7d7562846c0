using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Tests.Modules.Heads;
using OpSync.Modules.Heads.Tip;
using OpSync.Silo.Chains;
using OpSync.SiloKit;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Fleet;

/// <summary>Starts silos and nodes for the tests of the node grain.</summary>
internal static class NodeFixture
{
    public static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The test chain does not grow, so it cannot prove finality.</summary>
    public static FollowOptions StaticFollowing { get; } = new() { Depth = FollowOptions.All, Finality = FinalityMode.Source };

    public static async Task<SiloWorld> StartAsync(int last, NodeReportRecorder? claims = null, WorldOptions? options = null)
    {
        SiloWorld world = await SiloWorld.StartAsync(options ?? new WorldOptions
        {
            Following = StaticFollowing,
            Services = services => services.AddSingleton<IIncomingGrainCallFilter>(claims ?? new NodeReportRecorder()),
        });
        await world.Store.AppendAsync(TestChain.Right.ItemsOf(1, (ulong)last, TrustRank.Signed), Token);
        return world;
    }

    /// <summary>Delivers a signed block to the silo, and waits until it is the client's head.</summary>
    public static Task GossipAsync(SiloWorld world, ScriptedEngine engine, StoredBlock block)
    {
        world.Service<TipBufferRegistry>().OnSignedBlock(TestChain.Right.Spec, block);
        return SiloWorld.UntilAsync(() => Task.FromResult(engine.Model.Head == block.Id), () => $"{engine.Model.Head}");
    }

    public static async Task ReportHeadsAsync(SiloWorld world, ulong tip, ulong safe, ulong finalized, TestChain? chain = null)
    {
        TestChain of = chain ?? TestChain.Right;
        L2BlockRef Ref(ulong n) => new(of.IdAt(n), of[n].ParentHash, of[n].Timestamp, null, 0);
        IHeadGrain heads = world.Grains.GetHeads(TestChain.Id);
        await ConfigureSourceAsync(world, heads);
        await heads.ReportSourceHeads(new SourceUpdate(Ref(tip), Ref(safe), Ref(finalized), null));
    }

    public static async Task<INodeGrain> FeedAsync(
        SiloWorld world, ScriptedEngine engine, string scheme, string name = "replica", IEnumerable<byte>? secret = null,
        string? head = null, bool hasSupernode = false, bool isSoleDriver = false)
    {
        INodeGrain node = world.Grains.GetNode(name);
        await node.Configure(new NodeSetup
        {
            ChainId = TestChain.Id,
            Kind = NodeKind.Engine,
            Url = new UriBuilder(engine.Url) { Scheme = scheme }.Uri.ToString(),
            JwtSecret = secret?.ToArray() ?? engine.JwtSecret,
            Head = head,
            HasSupernode = hasSupernode,
            IsSoleDriver = isSoleDriver,
        });
        return node;
    }

    /// <summary>The test chain is old, so a fully synced node may be in the waiting state.</summary>
    public static bool HasAll(NodeReport? node) =>
        node is { State: NodeState.AtTip or NodeState.Waiting, Head: not null } && node.Head == node.Top;

    /// <summary>Adds a trusted source to the chain of a single silo unless it has one, and waits until it is in use.</summary>
    private static Task ConfigureSourceAsync(SiloWorld world, IHeadGrain heads)
    {
        ServedChain chain = world.Service<ChainRegistry>().Get(TestChain.Id);
        if (chain.Options.Following is not { Source: null } following) return Task.CompletedTask;
        chain.Reload(chain.Spec, chain.Options with { Following = following with { Sources = [SilentSource.Endpoint] } });
        return SiloWorld.UntilAsync(
            async () =>
            {
                await heads.Poke();
                return (await heads.GetReport()).Source is not null;
            },
            "The source is not in use.");
    }
}
