using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Sync.Chains;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Heads;

/// <summary>Checks for which heights, and from which trusted sources, the head grain requests an anchor.</summary>
public sealed class SourceAnchorTests
{
    private const string Healthy = "http://healthy.example/", Stalled = "http://stalled.example/";

    private static readonly SourceUpdate HealthyHeads = new(RefOf(9_100), RefOf(9_090), RefOf(9_080), null, Source: Healthy);

    /// <summary>On a dead branch, far below the stored blocks.</summary>
    private static readonly SourceUpdate StalledHeads =
        new(RefOf(420, Other), RefOf(410, Other), RefOf(400, Other), null, Source: Stalled);

    private GrainWorld _world = null!;

    private IHeadGrain Heads => _world.Grains.GetHeads(Scenario.ChainId);

    [Fact]
    public void Anchor_is_supplied_only_up_to_the_finalized_head_of_a_source()
    {
        Follow(Healthy);

        Assert.True(_world.Offer(NewRangePost(101, 200) with { Anchor = null }).LacksAnchor);
        Assert.Equal(new SourceAnchorResult(Id(200), null), Find(200));
        Assert.Equal(Id(9_080), Find(9_080).Block);
        AssertRefused(9_081, "not finalized", isTemporary: true);
        AssertRefused(9_101, "not finalized", isTemporary: true);
        AssertRefused(19_000, "above the head", isTemporary: false);
    }

    [Fact]
    public void Anchor_is_refused_permanently_without_a_source_of_the_chain()
    {
        Start(FinalityMode.Source);
        AssertRefused(200, "no trusted source", isTemporary: false);

        Follow(Healthy);
        _world.Wait(Heads.ReportSourceHeads(new SourceUpdate(null, null, null, null, "another chain") { IsWrongChain = true }));
        AssertRefused(200, "no trusted source", isTemporary: false);
    }

    [Fact]
    public void Anchor_is_refused_temporarily_before_the_first_report_and_needs_no_finalized_head_of_OpSync()
    {
        Start(FinalityMode.Proven, Healthy);
        AssertRefused(200, "yet", isTemporary: true);

        _world.Until(() => Report(HealthyHeads).Unsafe?.Id == Id(9_100));

        Assert.Null(Report(HealthyHeads).Finalized);
        Assert.Equal(Id(200), Find(200).Block);
    }

    /// <param name="isStored">True if OpSync once followed the dead branch, and still stores its blocks below a gap.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Source_on_an_unlinked_dead_branch_supplies_no_anchor_while_the_other_is_down_after_a_restart(bool isStored)
    {
        Follow(Stalled, Healthy);
        if (isStored) _world.Store().Import(390, 420, TrustRank.Signed, Other);
        _world.Restart();

        for (int seconds = 0; seconds < 180; seconds += 5)
        {
            Report(StalledHeads);
            Report(new SourceUpdate(null, null, null, null, "connection refused", Source: Healthy));
            AssertRefused(320, "OpSync's chain", isTemporary: true);
            _world.Pass(5);
        }

        Report(StalledHeads);
        Report(HealthyHeads);
        Assert.Equal(Id(320), Find(320).Block);
    }

    [Fact]
    public void Source_with_a_node_on_a_dead_branch_behind_its_URL_supplies_no_anchor()
    {
        Follow(Healthy);

        Report(StalledHeads with { Source = Healthy });
        Report(HealthyHeads);

        AssertRefused(320, "OpSync's chain", isTemporary: true);
    }

    [Fact]
    public void Source_supplies_no_anchor_above_the_finalized_head_of_any_node_behind_its_URL()
    {
        Follow(Healthy);

        Report(new SourceUpdate(RefOf(9_100), RefOf(9_090), RefOf(300), null, Source: Healthy));
        Report(HealthyHeads);

        AssertRefused(320, "not finalized", isTemporary: true);
        Assert.Equal(Id(300), Find(300).Block);
    }

    /// <param name="hasResponded">False if the healthy source has never responded.</param>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Source_on_an_unlinked_dead_branch_supplies_no_anchor_before_OpSync_has_a_finalized_head(bool hasResponded)
    {
        Start(FinalityMode.Proven, Stalled, Healthy);
        if (hasResponded) _world.Until(() => Report(HealthyHeads).Unsafe?.Id == Id(9_100));
        _world.Restart();

        for (int seconds = 0; seconds < 600; seconds += 5)
        {
            HeadsReport heads = Report(StalledHeads);
            Report(new SourceUpdate(null, null, null, null, "connection refused", Source: Healthy));
            Assert.True(
                Find(320).Block is null,
                $"After {seconds} s, with the heads {heads.Unsafe?.Id}, {heads.Safe?.Id} and {heads.Finalized?.Id}.");
            _world.Pass(5);
        }
    }

    private static L2BlockRef RefOf(ulong number, ulong fork = 0) =>
        new(Id(number, fork), Chain.Parent(number, fork), Chain.Block(number, fork).Timestamp, null, 0);

    private void Start(FinalityMode finality, params string[] sources)
    {
        _world = new GrainWorld(Plan with
        {
            Following = new FollowOptions
            {
                Finality = finality,
                Sources = [.. sources.Select(static s => new SourceEndpoint(new Uri(s), SourceKind.OpNode, []))],
            },
            SourceBranches = new Dictionary<string, ulong> { [Stalled] = Other },
        });
        _world.Store().Import(9_000, 9_100, TrustRank.Signed);
    }

    /// <summary>Starts a service, and runs it until it has finalized what the healthy source reports.</summary>
    private void Follow(params string[] sources)
    {
        Start(FinalityMode.Source, sources);
        _world.Until(() => Report(HealthyHeads).Finalized?.Id == Id(9_080));
    }

    private HeadsReport Report(SourceUpdate update)
    {
        _world.Wait(Heads.ReportSourceHeads(update));
        return _world.Wait(Heads.GetReport());
    }

    private void AssertRefused(ulong number, string reason, bool isTemporary)
    {
        SourceAnchorResult result = Find(number);
        Assert.Equal((null, isTemporary), (result.Block, result.IsTemporary));
        Assert.Contains(reason, result.Problem, StringComparison.Ordinal);
    }

    private SourceAnchorResult Find(ulong number) =>
        _world.Wait(Heads.FindAnchor(number));
}
