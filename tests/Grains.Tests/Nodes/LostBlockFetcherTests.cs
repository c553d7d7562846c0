using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using OpSync.Codec.OpStack;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Silo.Fetching;
using OpSync.Silo.Nodes;
using OpSync.SiloKit;
using OpSync.Sync.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Nodes;

public sealed class LostBlockFetcherTests
{
    [Fact]
    public async Task Lost_blocks_are_read_once_from_the_Engine_port_of_a_fleet_client()
    {
        TestChain chain = TestChain.Right;
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions
        {
            Services = static services => services.AddSingleton<IOptionsMonitor<NodeSourceOptions>>(
                (ReloadableOptions<NodeSourceOptions>)new NodeSourceOptions(IsOn: true)),
        });
        await using ScriptedEngine engine = new(chain.Spec);
        PayloadResponseReader reader = new(chain.Spec);
        for (ulong n = 1; n <= 3; n++)
        {
            reader.Read(chain.WireAt(n), n, out BlockInfo block);
            engine.Import(reader.Ssz.ToArray(), block.Version);
        }

        await world.Grains.GetNodeRegistry().Add("replica");
        await world.Grains.GetNode("replica").Configure(new NodeSetup
        {
            ChainId = TestChain.Id,
            Kind = NodeKind.Engine,
            Url = engine.Url.ToString(),
            JwtSecret = engine.JwtSecret,
            HasSupernode = true,
        });
        NodeSourceTransport fleet = world.Service<NodeSourceTransport>();
        await SiloWorld.UntilAsync(() => Task.FromResult(fleet.EndpointsOf(TestChain.Id, 0).Any()), "The node is no source.");
        TipBuffer tip = world.Service<INodeLinks>().GetTip(TestChain.Id);
        tip.SetView(new ForkChoiceView(chain.IdAt(1), default, chain.IdAt(1), []));

        world.Service<RecentPayloadCache>().OnSignedBlock(chain.Spec, chain.ItemsOf(4, 4, TrustRank.Signed)[0].Block);

        await SiloWorld.UntilAsync(() => Task.FromResult(tip.Relate(chain.IdAt(4)) == TipRelation.Linked), "The gap remains.");
        Assert.Equal((1, 1), (engine.BlockReads[2], engine.BlockReads[3]));
    }
}
