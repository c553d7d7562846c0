using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Sync.Heads;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Heads;

/// <summary>Checks for which heights, and when, the head grain requests an anchor from a trusted source.</summary>
public sealed class SourceAnchorTests
{
    private readonly GrainWorld _world = new(Plan with { Following = new FollowOptions { Finality = FinalityMode.Source } });

    private IHeadGrain Heads => _world.Grains.GetHeads(Scenario.ChainId);

    [Fact]
    public void Anchor_is_supplied_only_up_to_the_finalized_head_and_only_by_a_source_that_votes()
    {
        Assert.Contains("no trusted source", Find(200).Problem, StringComparison.Ordinal);
        _world.Store().Import(9_000, 9_100, TrustRank.Signed);
        _world.Wait(Heads.OfferSource(new GatewaySourceConfig("http://source.example/", SourceKind.OpNode, [])));
        _world.Until(() =>
        {
            _world.Wait(Heads.ReportSourceHeads(new SourceUpdate(RefOf(9_100), RefOf(9_090), RefOf(9_080), null)));
            return _world.Wait(Heads.GetReport()).Finalized?.Id == Id(9_080);
        });

        Assert.True(_world.Offer(NewRangePost(101, 200) with { Anchor = null }).LacksAnchor);
        Assert.Equal(new SourceAnchorResult(Id(200), null), Find(200));
        Assert.Equal(Id(9_080), Find(9_080).Block);
        Assert.Contains("not finalized", Find(9_081).Problem, StringComparison.Ordinal);

        _world.Wait(Heads.ReportSourceHeads(new SourceUpdate(null, null, null, null, "another chain") { IsWrongChain = true }));
        Assert.Contains("No trusted source is usable", Find(200).Problem, StringComparison.Ordinal);
    }

    private static L2BlockRef RefOf(ulong number) =>
        new(Id(number), Chain.Parent(number), Chain.Block(number).Timestamp, null, 0);

    private SourceAnchorResult Find(ulong number) =>
        _world.Wait(_world.Grains.GetSourceAnchors(Scenario.ChainId).FindAnchor(number));
}
