using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.SimulationKit;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;
using static OpSync.Model.TrustRank;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Heads;

/// <summary>
/// Tests how the grain of a followed chain interacts with other grains: the state it persists, the ranges it requests and the
/// updates it publishes. Fork choice is tested with <c>HeadReconciler</c>.
/// </summary>
public sealed class HeadTests
{
    private static readonly Address Signer = new(Enumerable.Repeat((byte)1, Address.Size).ToArray());
    private static readonly SourceEndpoint Source = new(new Uri("http://source.example/"), SourceKind.OpNode, []);
    private static readonly FollowOptions SignedWithSource = new() { Signer = Signer, Sources = [Source] };
    private static readonly FollowOptions StaticFollowing = new() { Finality = FinalityMode.Source, Sources = [Source] };

    private GrainWorld _world = Follow(new FollowOptions { Signer = Signer });

    private IHeadGrain Heads => _world.Grains.GetHeads(Scenario.ChainId);

    private HeadsReport Report => _world.Wait(Heads.GetReport());

    [Fact]
    public void Gap_below_a_signed_block_is_backfilled_even_after_a_kill()
    {
        _world.Add(Honest("half") with { HoldsFrom = 300 });
        ReceiveGossip(100);
        ReceiveGossip(600);
        _world.Until(() => _world.Store().Appended.Count > 300);

        _world.Restart();
        _world.Add(Honest());

        HeadsReport report = Until(static r => r.Stored == Id(600));
        Assert.Equal((100UL, 0UL, HeadSource.Signature), (report.From, report.Missing, report.Unsafe?.By));
        _world.Holds(100, 600, Signed);
    }

    [Fact]
    public void Branch_that_the_sequencer_extends_becomes_canonical()
    {
        FillUpTo(350);
        _world.Record("honest").Plan = Forked("honest");

        ReceiveGossip(360, Other);

        Reorg change = Assert.Single(Until(static r => r.Stored == Id(360, Other)).Reorganisations);
        Assert.Equal((300UL, Id(350), Id(change.Taken.Number, Other)), (change.First, change.Left, change.Taken));
        Assert.InRange(change.Taken.Number, 351UL, 360UL);   // includes blocks that were waiting for their parents
        _world.Holds(250, 360, Signed, Other);
    }

    [Fact]
    public void Operator_anchor_stays_canonical_when_the_sequencer_signs_another_branch()
    {
        FillUpTo(350);
        _world.Anchor(340, Configured);
        _world.Add(Forked());

        ReceiveGossip(360, Other);

        Until(static r => r.Text.Contains("of rank configured is canonical there", StringComparison.Ordinal));
        _world.Holds(250, 340, Configured);
    }

    /// <summary>
    /// The source reports a different block long after that height was signed, and the sequencer keeps extending its own branch.
    /// </summary>
    [Fact]
    public void Branch_that_the_source_overrules_is_excluded_across_a_restart()
    {
        _world = Follow(SignedWithSource with { FollowsSourcesInConflict = true });
        FillUpTo(400);
        _world.Add(Forked());

        _world.Wait(Heads.ReportSourceHeads(new SourceUpdate(null, RefOf(320, Other), null, null)));

        Until(static r => r.Stored == Id(320, Other));
        for (int life = 0; life < 2; life++)
        {
            _world.Wait(Heads.ReportSourceHeads(new SourceUpdate(null, RefOf(320, Other), null, null)));
            Until(static r => r.Excluded is [_]);
            GossipedBlocks next = new([new GossipedBlock(RefOf(401), false, false)], 1, "silo");
            Assert.True(_world.Wait(Heads.ReportGossip(next)).OnlyLinked);
            _world.Pass(5);
            Assert.Equal((Id(320, Other), None), (Report.Unsafe?.Id, _world.Store().At(350)?.Rank));
            _world.Restart();
        }
    }

    [Fact]
    public void Branch_that_two_clients_report_invalid_becomes_non_canonical_after_a_store_outage_ends()
    {
        FillUpTo(300);
        int tries = 0;
        _world.Store().Before = (call, _) =>
        {
            if (call == nameof(IBlockStore.LowerRankAsync) && ++tries <= 3) throw new IOException("The store is unavailable.");
        };

        _world.Until(() =>
        {
            foreach (string client in (string[])["reth", "Geth"])
                _world.Wait(Heads.ReportClientHead(new ClientHeadUpdate(client, client, null, null, Id(280), "")));
            return _world.Store().At(290)?.Rank == None;
        });

        Assert.True(tries > 3);
    }

    [Fact]
    public void Ranks_are_reported_as_confirmed_only_while_the_store_shows_them()
    {
        _world = Follow(SignedWithSource);
        FillUpTo(300);
        ReportHeads(300, 280, 150);
        Until(static r => r.Safe?.Id == Id(280) && r.AreRanksConfirmed);
        Assert.Equal(Safe, _world.Store().At(280)?.Rank);

        FailCalls(nameof(IBlockStore.RaiseRankAsync));
        ReportHeads(300, 290, 150);
        Assert.False(Until(static r => r.Safe?.Id == Id(290)).AreRanksConfirmed);
        FailCalls("");
        Until(static r => r.AreRanksConfirmed);
        Assert.Equal(Safe, _world.Store().At(290)?.Rank);

        FailCalls(nameof(IBlockStore.GetCanonicalAsync));
        _world.RunOn(TimeSpan.FromSeconds(3));
        Assert.False(Report.AreRanksConfirmed);

        void FailCalls(string failing) => _world.Store().Before = (call, _) =>
        {
            if (call == failing) throw new IOException("The store is unavailable.");
        };
    }

    [Fact]
    public void Deferred_block_is_confirmed_only_after_a_silo_has_stored_it()
    {
        ReceiveGossip(100);
        _world.Wait(Heads.ReportGossip(new GossipedBlocks([new GossipedBlock(RefOf(101), false, false)], 1, "full")));

        GossipedBlocks query = new([], 1, "other") { Deferred = [Id(100), Id(101), Id(102)] };

        Assert.Equal([Id(100)], _world.Wait(Heads.ReportGossip(query)).Stored ?? []);
    }

    [Fact]
    public void Status_names_the_condition_for_which_finality_waits_after_the_backfill_for_its_proof()
    {
        _world = Follow(SignedWithSource);
        FillUpTo(300);
        ReportHeads(300, 200, 150);

        HeadsReport report = Until(static r => r.Safe?.Id == Id(200));
        Assert.Equal((null, Id(150), 250UL), (report.Finalized, report.ClaimedFinalized, report.From));
        Assert.StartsWith("Finality waits", report.FinalityWait, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData(FinalityMode.Proven, false)]
    public void Status_of_a_static_chain_names_the_finality_setting_unless_it_is_set(FinalityMode? mode, bool isNamed)
    {
        _world = Follow(StaticFollowing with { Finality = mode });
        _world.Add(Honest());
        ReportHeads(300, 200, 150);

        HeadsReport report = Until(static r => r.Safe?.Id == Id(200));
        Assert.Null(report.Finalized);
        Assert.Equal(isNamed, report.FinalityWait!.Contains("chains[].follow.finality", StringComparison.Ordinal));
    }

    [Fact]
    public void Status_of_a_new_installation_that_waits_for_its_first_batch_is_a_notice()
    {
        _world = Follow(SignedWithSource);
        FillUpTo(300);
        ReportHeads(300, 260, 260);

        HeadsReport report = Until(static r => r.Safe?.Id == Id(260));
        Assert.Null(report.Finalized);
        Assert.Null(report.FinalityWait);
        Assert.Contains("another batch", report.FinalityNotice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Status_names_the_wait_of_a_kona_node_without_signed_blocks(bool hasGossip)
    {
        _world = Follow(SignedWithSource with { Signer = hasGossip ? Signer : null, Finality = FinalityMode.Proven });
        _world.Wait(Heads.ReportSourceHeads(
            new SourceUpdate(RefOf(300), RefOf(280), RefOf(260), null) { SkipsParentCheck = true }));

        HeadsReport report = Until(static r => r.FinalityWait is not null);
        Assert.Contains("another kind of source", report.FinalityWait, StringComparison.Ordinal);
    }

    [Fact]
    public void Published_safe_head_does_not_go_back_after_a_kill()
    {
        _world = Follow(SignedWithSource);
        FillUpTo(300);
        foreach (ulong safe in (ulong[])[270, 280])
        {
            ReportHeads(300, safe, 260);
            Until(r => r.Safe?.Id == Id(safe));
        }

        _world.Restart();

        Assert.Equal(Id(280), Report.Safe?.Id);
    }

    [Fact]
    public void Safe_head_of_a_removed_source_is_discarded_after_the_grace_period()
    {
        List<SourceEndpoint> configured = [Source];
        _world = Follow(SignedWithSource with { Sources = configured });
        FillUpTo(300);
        ReportHeads(300, 280, 260);
        Until(static r => r.Safe?.Id == Id(280));

        configured.Clear();
        _world.Restart();
        Assert.Null(Report.Source);

        _world.RunOn(TimeSpan.FromSeconds(100));
        Assert.Equal(Id(280), Report.Safe?.Id);
        _world.RunOn(TimeSpan.FromSeconds(40));
        Assert.NotEqual(Id(280), Report.Safe?.Id);
    }

    [Fact]
    public void Trusted_source_heads_become_anchors_and_only_the_latest_are_kept()
    {
        _world = Follow(StaticFollowing with { Sources = [] });
        Assert.Equal((FollowState.Off, true), (Report.State, Report.Text.Contains("no trusted input", StringComparison.Ordinal)));
        _world = Follow(StaticFollowing);
        _world.Add(Honest());

        for (ulong n = 300; n <= 305; n++)
        {
            ReportHeads(n, n - 100, n - 200);
            Until(r => r.Stored == Id(n));
        }

        Until(static r => (r.Unsafe?.Id, r.Safe?.Id, r.Finalized?.Id) == (Id(305), Id(205), Id(105)));
        _world.Until(() => _world.ChainReport.Anchors is { Length: <= 4 } all && all.Contains(new Anchor(Id(205), Safe)));
    }

    [Fact]
    public void Two_conflicting_sources_are_both_reported_and_a_third_breaks_the_tie()
    {
        SourceEndpoint[] all =
            [.. Enumerable.Range(1, 3).Select(static i => Source with { Url = new Uri($"http://source-{i}.example/") })];
        List<SourceEndpoint> configured = [all[0], all[1]];
        _world = Follow(StaticFollowing with { Sources = configured });
        ReportHeads(330, 320, 310, source: all[0].Key);
        ReportHeads(330, 320, 310, Other, all[1].Key);
        _world.Pass(1);
        Assert.Contains("source-1.example against source-2.example", Report.Dispute, StringComparison.Ordinal);
        Assert.Equal((null, null), (Report.Safe, Report.Finalized));

        configured.Add(all[2]);
        ReportHeads(330, 320, 310, source: all[2].Key);

        Assert.Null(Until(static r => r.Safe?.Id == Id(320)).Dispute);
        Assert.Equal([null, "sourceElsewhere", null], Report.Sources.Select(static s => s.Trouble));
    }

    [Fact]
    public void Status_reports_clock_skew_and_an_unresponsive_source()
    {
        _world = Follow(SignedWithSource);
        ReceiveGossip(100);
        _world.Wait(Heads.ReportSourceHeads(new SourceUpdate(null, null, null, null, "the connection fails")));
        _world.Wait(Heads.ReportGossip(new GossipedBlocks([], 1, "silo", ClockAhead: 20)));
        _world.Pass(1);

        Assert.StartsWith("The clock of this machine is about 20 s behind", Report.Text, StringComparison.Ordinal);
        Assert.Contains("(setting source) has not answered yet: the connection fails", Report.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("add peers", Report.Text, StringComparison.Ordinal);
    }

    /// <summary>Without a signer, peers cannot help, and the chain itself is not stalled.</summary>
    [Fact]
    public void Status_names_the_unreachable_source_when_it_is_the_only_block_provider()
    {
        _world = Follow(StaticFollowing);
        _world.Store().Import(100, 100, Signed);
        ReportHeads(100, 90, 80);
        Assert.DoesNotContain("not responding", Until(static r => r.Stored == Id(100)).Text, StringComparison.Ordinal);

        _world.Wait(Heads.ReportSourceHeads(new SourceUpdate(null, null, null, null, "connection refused")));

        Assert.Contains("not responding: source.example: connection refused. Start", Report.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("halted", Report.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("peer", Report.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Signer_read_from_L1_replaces_the_built_in_signer_which_stays_valid_as_the_previous_one()
    {
        string next = $"{new Address(Enumerable.Repeat((byte)2, Address.Size).ToArray())}";
        _world = Follow(new FollowOptions { Signer = Signer, IsNetworkSigner = true, L1 = Source.Url });
        GossipedBlocks nothing = new([], 0, "silo");
        Assert.Equal(new SignerSet($"{Signer}") { BuiltIn = $"{Signer}" }, _world.Wait(Heads.ReportGossip(nothing)));

        _world.Wait(Heads.ReportSigner(new SignerUpdate(next)));

        Assert.Equal((new SignerSet(next, $"{Signer}"), "L1"), (_world.Wait(Heads.ReportGossip(nothing)), Report.SignerFrom));
        _world.Wait(Heads.ReportSigner(new SignerUpdate(null, "no answer")));
        Assert.Contains("no answer", Report.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Retired_built_in_signer_is_suspended_also_after_a_kill_and_the_chain_leaves_its_branch()
    {
        SourceEndpoint source = new(new Uri("http://127.0.0.1:1/"), SourceKind.OpNode, []);
        _world = Follow(new FollowOptions { Signer = Signer, IsNetworkSigner = true, Sources = [source] });
        _world.Add(Honest());
        ReceiveGossip(250);
        for (ulong number = 301; number <= 303; number++)
        {
            _world.RunOn(TimeSpan.FromSeconds(61));
            ReceiveGossip(number, Other);
            _world.Wait(Heads.ReportGossip(new GossipedBlocks([], 1, "silo") { ByOtherKeys = [Id(number)] }));
            ReportHeads(number, 250, 250);
        }

        // A silo that does not know of the suspension yet still reports the key's blocks.
        _world.Wait(Heads.ReportGossip(new GossipedBlocks([new GossipedBlock(RefOf(400, Other), false, false)], 1, "silo")));
        ReportHeads(304, 250, 250);
        _world.RunOn(TimeSpan.FromSeconds(5));
        Assert.Equal(Id(304), Report.Unsafe?.Id);

        _world.Restart();
        SignerSet signers = _world.Wait(Heads.ReportGossip(new GossipedBlocks([], 1, "silo")));
        Assert.Equal(new SignerSet(null) { BuiltIn = $"{Signer}" }, signers);
    }

    private static GrainWorld Follow(FollowOptions following) => new(Plan with { Following = following });

    private static L2BlockRef RefOf(ulong number, ulong fork = 0) =>
        new(Id(number, fork), Chain.Parent(number, fork), Chain.Block(number).Timestamp, null, 0);

    private void FillUpTo(ulong number)
    {
        _world.Add(Honest());
        ReceiveGossip(250);
        ReceiveGossip(number);
        Until(r => r.Stored == Id(number));
    }

    /// <summary>Simulates a signed block from gossip: stores it and notifies the head grain.</summary>
    private void ReceiveGossip(ulong number, ulong fork = 0)
    {
        AppendResult result = _world.Store().Append(new AppendItem(SimChain.ToStored(Chain.Block(number, fork)), Signed));
        GossipedBlock gossiped = new(RefOf(number, fork), true, result.Conflict is null);
        _world.Wait(Heads.ReportGossip(new GossipedBlocks([gossiped], 1, "silo")));
    }

    private void ReportHeads(ulong tip, ulong safe, ulong finalized, ulong fork = 0, string? source = null) => _world.Wait(
        Heads.ReportSourceHeads(
            new SourceUpdate(RefOf(tip, fork), RefOf(safe, fork), RefOf(finalized, fork), null, Source: source)));

    private HeadsReport Until(Func<HeadsReport, bool> isSo) => _world.Until(() => Report, isSo);
}
