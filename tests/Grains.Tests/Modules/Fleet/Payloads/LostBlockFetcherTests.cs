using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using OpSync.Codec.OpStack;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Payloads;
using OpSync.Modules.Fleet.Reading;
using OpSync.Modules.Heads.Tip;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Fleet.Payloads;

public sealed class LostBlockFetcherTests
{
    private static TestChain Chain => TestChain.Right;

    [Fact]
    public async Task Lost_blocks_are_read_once_from_the_Engine_port_of_a_fleet_client()
    {
        await using SiloWorld world = await StartAsync();
        await using ScriptedEngine engine = await AddClientAsync(world, "replica", head: 3);

        await LoseBlocks2And3Async(world);

        Assert.Equal((1, 1), (engine.BlockReads[2], engine.BlockReads[3]));
    }

    [Fact]
    public async Task Blocked_client_is_not_read_although_it_has_the_highest_head()
    {
        await using SiloWorld world = await StartAsync();
        await using ScriptedEngine blocked = await AddClientAsync(world, "blocked", head: 5);
        await using ScriptedEngine other = await AddClientAsync(world, "other", head: 3);
        PeerKey key = NodeSourceKey.Of("blocked");
        IPeerGrain peer = world.Grains.GetPeer(key.Value);
        await TestTime.UntilAsync(peer.GetReport, static report => report.Addresses.Any());
        await peer.Block(until: null);
        NodeSourceTransport fleet = world.Service<NodeSourceTransport>();
        await SiloWorld.UntilAsync(() => Task.FromResult(fleet.IsBlocked(TestChain.Id, key)), "The node is not blocked.");

        await LoseBlocks2And3Async(world);

        Assert.Equal((0, 1), (blocked.BlockReads.GetValueOrDefault(2UL), other.BlockReads[2]));
    }

    [Fact]
    public async Task Client_that_did_not_return_a_block_is_tried_last_for_the_next()
    {
        await using SiloWorld world = await StartAsync();
        await using ScriptedEngine first = await AddClientAsync(world, "first", head: 5);
        await using ScriptedEngine second = await AddClientAsync(world, "second", head: 3);
        FakeTime time = new();
        NodeSourceTransport fleet = world.Service<NodeSourceTransport>();
        ServedChain served = world.Service<ChainRegistry>().Get(TestChain.Id);
        LostBlockSources sources = new(served, fleet.Rpc, fleet, world.Service<IOptionsMonitor<RpcEndpointLimits>>(), time);
        LostBlockSources.Source[] initial = sources.Select();

        initial[0].FailedAt = time.GetTimestamp();

        Assert.Equal([initial[1].Client, initial[0].Client], sources.Select().Select(static s => s.Client));
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.Same(initial[0].Client, sources.Select()[0].Client);
    }

    private static Task<SiloWorld> StartAsync() => SiloWorld.StartAsync(new WorldOptions
    {
        Services = static services => services.AddSingleton<IOptionsMonitor<NodeSourceOptions>>(
            (ReloadableOptions<NodeSourceOptions>)new NodeSourceOptions(IsOn: true)),
    });

    private static async Task<ScriptedEngine> AddClientAsync(SiloWorld world, string name, ulong head)
    {
        ScriptedEngine engine = new(Chain.Spec);
        PayloadResponseReader reader = new(Chain.Spec);
        for (ulong n = 1; n <= head; n++)
        {
            reader.Read(Chain.WireAt(n), n, out BlockInfo block);
            engine.Import(reader.Ssz.ToArray(), block.Version);
        }

        await world.Grains.GetNodeRegistry().Add(name);
        await world.Grains.GetNode(name).Configure(new NodeSetup
        {
            ChainId = TestChain.Id,
            Kind = NodeKind.Engine,
            Url = engine.Url.ToString(),
            JwtSecret = engine.JwtSecret,
            HasSupernode = true,
        });
        NodeSourceTransport fleet = world.Service<NodeSourceTransport>();
        await SiloWorld.UntilAsync(
            () => Task.FromResult(fleet.Find(NodeSourceKey.Of(name)) is { Problem: null }), "The node is no source.");
        return engine;
    }

    private static Task LoseBlocks2And3Async(SiloWorld world)
    {
        TipBuffer tip = world.Service<INodeLinks>().GetTip(TestChain.Id);
        tip.SetView(new ForkChoiceView(Chain.IdAt(1), default, Chain.IdAt(1), []));
        world.Service<TipBufferRegistry>().OnSignedBlock(Chain.Spec, Chain.ItemsOf(4, 4, TrustRank.Signed)[0].Block);
        return SiloWorld.UntilAsync(() => Task.FromResult(tip.Relate(Chain.IdAt(4)) == TipRelation.Linked), "The gap remains.");
    }
}
