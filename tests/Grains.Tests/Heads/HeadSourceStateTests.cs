using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Grains.Heads;
using OpSync.Sync.Heads;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Heads;

/// <summary>What several trusted sources say together.</summary>
public sealed class HeadSourceStateTests
{
    /// <summary>Messages of other chains can replace a block. An op-node by itself calls it safe all the same, and the sequencer
    /// signs on it for a while.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Supernode_alone_says_what_is_safe_where_blocks_can_be_replaced(bool hasInterop)
    {
        SourceEndpoint[] endpoints = [.. Enumerable.Range(1, 2).Select(
            static i => new SourceEndpoint(new Uri($"http://source-{i}.example/"), null, []))];
        FakeTime time = new(DateTimeOffset.FromUnixTimeSeconds((long)Networks.OpMainnet.Forks[Fork.Lagoon]!.Value - 1));
        HeadSourceState sources = new(new FollowOptions { Sources = endpoints }, time, Networks.OpMainnet.ChainId);
        if (hasInterop) time.Advance(TimeSpan.FromSeconds(1));   // Lagoon begins while the service runs
        Tell(endpoints[0], SourceKind.Supernode, 1);
        Tell(endpoints[1], SourceKind.OpNode, 2);
        Assert.Equal(Block(hasInterop ? 1 : 2), sources.ComputeQuorum(static _ => Block(2).Id.Hash).Safe);

        void Tell(SourceEndpoint source, SourceKind kind, byte branch) => sources.Apply(
            new SourceUpdate(Block(branch), Block(branch), null, null, Source: source.Key, L1: 5, Kind: kind));
    }

    [Theory]
    [InlineData(SourceKind.Supernode, SourceKind.Supernode)]
    [InlineData(SourceKind.OpNode, null)]   // a guess
    public void Source_that_a_gateway_names_stays_one_that_follows_a_supernode(SourceKind offered, SourceKind? expected)
    {
        HeadSourceState sources = new(new FollowOptions(), new FakeTime());
        sources.Offer(new GatewaySourceConfig("http://source.example/", offered, [], IsKindInferred: true));
        Assert.Equal(expected, Assert.Single(sources.Offered).Kind);
    }

    [Fact]
    public void Two_names_of_one_source_do_not_outvote_another_one()
    {
        SourceEndpoint first = new(new Uri("http://source-1.example/"), null, []);
        SourceEndpoint twin = first with { Url = new Uri("http://source-2.example/"), DuplicateOf = first.Key };
        SourceEndpoint other = first with { Url = new Uri("http://source-3.example/") };
        HeadSourceState sources = new(new FollowOptions { Sources = [first, twin, other] }, new FakeTime());
        foreach ((SourceEndpoint source, int branch) in ((SourceEndpoint, int)[])[(first, 1), (twin, 1), (other, 2)])
            sources.Apply(new SourceUpdate(Block(branch), Block(branch), null, null, Source: source.Key, L1: 5));
        Assert.Equal(Block(2), sources.ComputeQuorum(static _ => Block(2).Id.Hash).Safe);   // the sequencer decides
    }

    private static L2BlockRef Block(int branch) =>
        new(new BlockId(100, new Hash32([.. Enumerable.Repeat((byte)branch, Hash32.Size)])), default, 100, null, 0);
}
