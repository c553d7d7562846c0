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

    /// <summary>The safe head stays below the first stored block, and no proof of finality fetches the blocks between.</summary>
    [Fact]
    public void New_installation_fetches_the_links_to_a_lagging_safe_head_and_then_supplies_anchors()
    {
        Start(FinalityMode.Source, Healthy);
        _world.Add(Honest());
        for (ulong safe = 8_500; safe < 8_503; safe++) ReportLagging(safe);
        AssertRefused(200, "OpSync's chain", isTemporary: true);

        for (ulong safe = 8_503; safe < 8_508; safe++) ReportLagging(safe);

        Assert.Equal(Id(200), Find(200).Block);
    }

    [Fact]
    public void Block_between_the_finalized_head_and_the_first_stored_one_is_linked_only_on_request()
    {
        Start(FinalityMode.Source, Healthy);
        _world.Add(Honest());
        for (int i = 0; i < 3; i++) ReportLagging(8_500);
        Assert.Equal(0, _world.Requests);

        AssertRefused(8_450, "reported block 8400 as finalized", isTemporary: true);
        for (int i = 0; i < 5; i++) ReportLagging(8_500);

        _world.Holds(8_450, 9_000, TrustRank.Signed);
        Assert.Equal(8_450UL, ReportLagging(8_500).ProofFrom);
        _world.Pass(600);
        Assert.Null(ReportLagging(8_500).ProofFrom);
    }

    [Fact]
    public void Refusal_does_not_call_a_block_unfinalized_that_an_unlinked_source_has_finalized()
    {
        const string Resyncing = "http://resyncing.example/";
        Start(FinalityMode.Proven, Resyncing, Healthy);

        ReportLagging(8_500);
        Report(new SourceUpdate(RefOf(9_100), RefOf(9_050), RefOf(100), null, Source: Resyncing));
        ReportLagging(8_500);

        AssertRefused(200, "OpSync's chain", isTemporary: true);
    }

    [Fact]
    public void History_source_is_used_as_soon_as_a_backfill_links_its_safe_head()
    {
        _world = new GrainWorld(Plan with
        {
            Peers = [Honest()],
            OldestOutput = 9_000,
            HistoryHeads = new Dictionary<string, ulong> { ["safe"] = 8_490, ["finalized"] = 8_400 },
            Following = new FollowOptions
            {
                Finality = FinalityMode.Source,
                Sources = [new SourceEndpoint(new Uri(Healthy), SourceKind.OpNode, [])],
                HistorySource = new Uri("http://history.example/"),
            },
        });
        _world.Store().Import(9_000, 9_100, TrustRank.Signed);
        ReportLagging(8_500);
        AssertRefused(200, "does not link", isTemporary: true);

        for (int i = 0; i < 5; i++) ReportLagging(8_500);

        Assert.Equal(Id(200), Find(200).Block);
    }

    private HeadsReport ReportLagging(ulong safe)
    {
        Report(new SourceUpdate(RefOf(9_100), RefOf(safe), RefOf(8_400), null, Source: Healthy));
        _world.Pass(4);
        return _world.Wait(Heads.GetReport());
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
