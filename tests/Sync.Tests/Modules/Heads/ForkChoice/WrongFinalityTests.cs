using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>A source without the parent check reports a dead branch that keeps growing, so other inputs must stop it.</summary>
public sealed class WrongFinalityTests
{
    /// <summary>The first height of the dead branch.</summary>
    private const int ForkAt = 200;

    private readonly ChainSpec _chain = new(
        1, new BlockId(0, new Hash32([.. Enumerable.Repeat((byte)1, 32)])), 1_900_000_000, default,
        ForkSchedule.FromGenesis(Fork.Lagoon), new BlockTime(0, 2_000));

    private readonly BlockTree _tree;
    private readonly Follower _follower;
    private readonly List<L2BlockRef> _canonical, _dead;
    private readonly HashSet<Hash32> _unserved = [];
    private FollowOptions _options = new() { Depth = FollowOptions.All, Finality = FinalityMode.Proven };
    private string[] _names = [];
    private TimeSpan _clockAhead;
    private bool _hasGossip;
    private int _now = 100, _forkAt = ForkAt;

    public WrongFinalityTests()
    {
        _tree = new BlockTree(_chain);
        _follower = new Follower(_tree, hash => _unserved.Contains(hash) ? null : _tree.Find(hash));
        _canonical = [new L2BlockRef(_chain.Genesis, default, _chain.GenesisTime, null, 0)];
        _dead = [.. _canonical];
    }

    private Instant Clock => (Instant)_chain.TimeOf((ulong)_now) + _clockAhead;

    [Theory]
    [InlineData("resync")]
    [InlineData("signature")]
    [InlineData("override")]
    public void Source_that_missed_a_hardfork_finalizes_past_it_only_after_resync_signature_or_override(string remedy)
    {
        Start("a");
        Run(200, () => [Outdated(_dead)]);
        Start("a");
        Run(100, () => [Heads(_dead)]);
        AssertFinalizedBelowFork();
        Assert.Equal(FinalityWait.Resync, _follower.Heads.ForkChoice!.FinalityWait);

        // With a signature or the override, the source's branch turns out to be the canonical one.
        if (remedy != "resync")
        {
            _canonical.Clear();
            _canonical.AddRange(_dead);
        }

        _hasGossip = remedy == "signature";
        _options = _options with { Finality = remedy == "override" ? FinalityMode.Source : FinalityMode.Proven };
        Start("a");
        Run(60, () => [Heads(_canonical)]);
        AssertFinalityIsCurrent();
        Assert.Equal(SourceHealth.Healthy, _follower.Reconciler.Sources.HealthOf("a", Clock));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Branch_of_a_plain_op_node_is_not_finalized_while_a_configured_supernode_is_down(bool isRestarted)
    {
        Start("plain", "supernode");
        Run(80, () => [Plain(), Heads(_canonical) with { IsSupernode = true, HasInterop = true }]);
        if (isRestarted) Start("plain", "supernode");
        Run(100, () => [Plain(), null]);
        AssertFinalizedBelowFork();
        Assert.Equal(FinalityWait.Supernode, _follower.Heads.ForkChoice!.FinalityWait);

        Run(60, () => [Plain(), Heads(_canonical) with { IsSupernode = true }]);
        AssertFinalityIsCurrent();

        SourceHeads Plain() => OpNode(_dead) with { HasInterop = true };
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Source_upgraded_just_before_the_hardfork_counts_unless_an_outdated_node_responds_again(bool isMixed)
    {
        List<L2BlockRef> branch = isMixed ? _dead : _canonical;
        Start("a");
        Run(80, () => [Outdated(branch)]);
        Run(150, () => [isMixed && _now == 220 ? Outdated(branch) : Heads(branch)]);
        Run(50, () => [Heads(branch)]);
        if (isMixed) AssertFinalizedBelowFork();
        else AssertFinalityIsCurrent();
    }

    [Theory]
    [InlineData(50)]    // removed before the hardfork
    [InlineData(150)]
    public void Source_that_is_removed_for_its_upgrade_and_added_again_finalizes_no_dead_block(int blocks)
    {
        Start("a", "b");
        Run(blocks, () => [Outdated(_dead), Outdated(_dead)]);
        Start("b");
        Run(100, () => [Outdated(_dead)]);
        Start("a", "b");
        Run(50, () => [Heads(_dead), Outdated(_dead)]);
        AssertFinalizedBelowFork();

        Start("c");
        Run(100, () => [Heads(_canonical)]);
        AssertFinalityIsCurrent();
        Assert.Null(_follower.Persisted.Inputs.Outdated);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("a with a new URL")]
    public void Source_that_is_upgraded_too_late_while_OpSync_is_down_finalizes_only_after_its_resync(string name)
    {
        Start("a");
        Run(50, () => [Outdated(_dead)]);
        _now += 150;
        Start(name);
        Run(20, () => [Kona(_dead)]);
        Run(100, () => [Heads(_dead)]);
        AssertFinalizedBelowFork();

        Run(100, () => [Heads(_canonical)]);
        AssertFinalityIsCurrent();
    }

    [Fact]
    public void Outdated_source_that_is_stopped_before_the_hardfork_does_not_discredit_the_branch_of_the_others()
    {
        Start("a", "b", "c");
        Run(50, () => [Outdated(_dead), Heads(_canonical), Heads(_canonical)]);
        Run(150, () => [null, Heads(_canonical), Heads(_canonical)]);
        AssertFinalityIsCurrent();
        Assert.Null(_follower.Persisted.Inputs.Outdated);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public void Tie_is_not_decided_by_an_outage_of_the_healthy_source(bool isIdentified, bool isRestarted)
    {
        Start("healthy", "dead");
        Run(150, () => [Heads(_canonical), Dead()]);
        if (isRestarted) Start("healthy", "dead");
        Run(1_500, () => [null, Dead()], interval: 5);
        AssertFinalizedBelowFork();
        Assert.Equal(isIdentified ? FinalityWait.ParentCheck : FinalityWait.Majority, _follower.Heads.ForkChoice!.FinalityWait);

        SourceHeads Dead() => isIdentified ? Kona(_dead) : Heads(_dead);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public void Tie_is_not_decided_by_a_resync_of_the_healthy_source(bool isIdentified, bool isRestarted)
    {
        SourceHeads resyncing = new(_canonical[0], _canonical[0], _canonical[0]);
        Start("healthy", "dead");
        Run(150, () => [OpNode(_canonical), Dead()]);
        if (isRestarted) Start("healthy", "dead");
        Run(600, () => [resyncing, Dead()], interval: 5);
        Run(600, () => [null, Dead()], interval: 5);
        AssertFinalizedBelowFork();

        SourceHeads Dead() => isIdentified ? Kona(_dead) : Heads(_dead);
    }

    [Fact]
    public void Unidentified_source_that_returns_on_another_branch_does_not_overrule_one_that_has_just_gone_down()
    {
        Start("healthy", "dead");
        Run(50, () => [Healthy(), Heads(_dead)]);
        Run(70, () => [Healthy(), null]);
        Run(30, () => [null, null]);
        Run(300, () => [null, Heads(_dead)]);
        AssertFinalizedBelowFork();

        SourceHeads Healthy() => OpNode(_canonical);
    }

    [Fact]
    public void Source_that_contradicts_the_finalized_head_does_not_keep_the_vote_of_a_stalled_one()
    {
        Start("a", "b", "diverged");
        Run(200, () => [Heads(_canonical), Heads(_canonical), Heads(_dead)]);
        SourceHeads stalled = Heads(_canonical);
        SourceHeads diverged = Heads(_dead);
        Run(1_900, () => [Heads(_canonical), stalled, diverged], interval: 10);
        Run(10, () => [Heads(_canonical), stalled, diverged]);
        AssertFinalityIsCurrent();
    }

    [Fact]
    public void Unidentified_sources_that_have_agreed_fail_over_without_delaying_finality()
    {
        Start("a", "b");
        Run(50, () => [Heads(_canonical), Heads(_canonical)]);
        Run(30, () => [null, Heads(_canonical)]);
        AssertFinalityIsCurrent();
    }

    [Fact]
    public void Unidentified_nodes_behind_one_URL_finalize_nothing_while_they_are_on_two_branches()
    {
        Start("balancer");
        Run(300, () => [Heads(_now % 5 == 0 ? _canonical : _dead)]);
        AssertFinalizedBelowFork();

        Run(100, () => [Heads(_canonical)]);
        AssertFinalityIsCurrent();
    }

    [Fact]
    public void Unidentified_source_finalizes_nothing_while_gossip_may_deliver_its_first_block()
    {
        _options = _options with { Signer = default(Address) };
        Start("a");
        Run(290, () => [Heads(_dead)]);
        Assert.Null(_follower.Heads.Finalized);
        Assert.Equal(FinalityWait.FirstSignature, _follower.Heads.ForkChoice!.FinalityWait);
    }

    [Theory]
    [InlineData(false, 310)]
    [InlineData(true, 10)]
    public void Unidentified_source_is_finalized_if_gossip_never_works(bool hasNoPeers, int blocks)
    {
        _options = _options with { Signer = default(Address) };
        Start("a");
        _follower.Reconciler.IsGossipUnavailable = hasNoPeers;
        Run(blocks, () => [Heads(_canonical)]);
        AssertFinalityIsCurrent();
    }

    [Fact]
    public void Slow_source_that_holds_finality_is_named_as_the_cause()
    {
        Start("slow", "fast");
        Run(50, () => [OpNode(_canonical), Kona(_canonical)]);
        SourceHeads stuck = OpNode(_canonical);
        Run(1_000, () => [stuck, Kona(_canonical)], interval: 10);
        Assert.Equal(FinalityWait.SlowSource, _follower.Heads.ForkChoice!.FinalityWait);

        Run(10, () => [OpNode(_canonical), Kona(_canonical)]);
        AssertFinalityIsCurrent();
    }

    [Fact]
    public void Source_that_is_down_for_an_hour_loses_its_vote()
    {
        Start("a", "b");
        Run(50, () => [Heads(_canonical), Heads(_canonical)]);
        Start("a", "b");
        Run(1_800, () => [null, Heads(_canonical)], interval: 10);
        Run(10, () => [null, Heads(_canonical)]);
        AssertFinalityIsCurrent();
    }

    [Fact]
    public void Two_diverged_sources_at_different_safe_heights_are_in_conflict_with_the_sequencer()
    {
        _hasGossip = true;
        Start("a", "b");
        Run(200, () => [Derived(0), Derived(5)], interval: 2);
        AssertFinalizedBelowFork();
        Assert.NotNull(_follower.Heads.ForkChoice!.Divergence.DisputedFrom);
        Assert.Equal(_canonical[_now].Id, _follower.Heads.ContiguousHead);

        // A new batch every 10 blocks, so the reports do not link to each other.
        SourceHeads Derived(int lag)
        {
            int safe = (_now / 10 * 10) - 10 - lag;
            return new SourceHeads(_dead[safe], _dead[safe], _dead[safe - 20]);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Interop_replacement_below_a_gossip_gap_is_followed_only_with_an_executing_message(bool hasMessage)
    {
        _hasGossip = true;
        Start("a");
        Run(ForkAt - 1 - _now, () => [Heads(_canonical) with { IsSupernode = true }]);
        _canonical.Add(_tree.Extend(_canonical[^1].Id));
        _dead.Add(_tree.Extend(_dead[^1].Id));
        if (hasMessage) _follower.Store.ExecutingMessages.Add(_canonical[ForkAt].Id.Hash);
        _follower.DepositOnly.Add(_dead[ForkAt].Id.Hash);
        Run(8, () => [Heads(_canonical) with { IsSupernode = true }]);

        // Nobody serves the signed block that is missed during the restart.
        _now++;
        Start("a");
        Run(60, () =>
        {
            _unserved.Add(_canonical[ForkAt + 8].Id.Hash);
            return [Heads(_dead) with { IsSupernode = true }];
        });

        Assert.Contains(_follower.Heads.Finalized!.Value.Block, hasMessage ? _dead : _canonical);
        Assert.Equal((hasMessage ? _dead : _canonical)[_now].Id, _follower.Heads.Unsafe?.Id);
    }

    [Fact]
    public void Upgraded_source_that_derives_again_above_its_dead_activation_block_finalizes_nothing()
    {
        Start("a");
        Run(50, () => [Heads(_dead)]);
        _now += 100;
        Run(20, () => [Outdated(_dead)]);
        for (int n = ForkAt + 10; n < _dead.Count; n++) _dead[n] = _tree.Extend(_dead[n - 1].Id);
        Run(100, () => [Heads(_dead)]);
        AssertFinalizedBelowFork();

        Run(100, () => [Heads(_canonical)]);
        AssertFinalityIsCurrent();
    }

    [Fact]
    public void Source_that_contradicts_the_finalized_head_causes_no_tie()
    {
        Start("healthy");
        Run(200, () => [Heads(_canonical)]);
        Start("healthy", "dead");
        Run(100, () => [Heads(_canonical) with { Unsafe = _canonical[_now - 1] }, Heads(_dead)]);
        AssertFinalityIsCurrent();
        Assert.Equal(_canonical[_now - 1].Id, _follower.Heads.ContiguousHead);
        Assert.Equal(SourceHealth.Diverged, _follower.Reconciler.Sources.HealthOf("dead", Clock));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Client_that_rejects_many_blocks_holds_finality_below_the_lowest(bool restarts)
    {
        Start("a");
        Run(ForkAt - _now, () => [Heads(_dead)]);
        for (int run = 0; run < 60; run++)
        {
            _follower.Reconciler.OnClientStatus(
                new ClientHeadStatus("new", "reth", "", _dead[ForkAt - 1].Id, _dead[_now].Id, restarts ? $"{run}" : ""), Clock);
            Run(1, () => [Heads(_dead)]);
        }

        AssertFinalizedBelowFork();
    }

    [Fact]
    public void Source_that_resyncs_below_the_stored_blocks_is_reported_and_does_not_stall_finality()
    {
        (_now, _options) = (999, new FollowOptions { Finality = FinalityMode.Source });
        Start("a", "b");
        Run(
            120, () => [Heads(_canonical), new(_canonical[_now - 900], _canonical[_now - 910], null)], interval: 3);
        AssertFinalityIsCurrent();
        Assert.Equal(SourceHealth.Lagging, _follower.Reconciler.Sources.HealthOf("b", Clock));
    }

    [Fact]
    public void Dead_unsafe_head_of_a_source_with_an_old_safe_head_does_not_stall_the_chain()
    {
        Start("a", "b", "c");
        Run(200, () => [new(_dead[_now], _dead[90], null), Heads(_canonical), Heads(_canonical)]);
        Assert.Equal(_canonical[_now].Id, _follower.Heads.ContiguousHead);
    }

    /// <param name="share">The share of requests that reach the outdated node.</param>
    /// <param name="lag">Blocks by which that node is behind.</param>
    /// <param name="isExecution">True if each head is a separate request, and so comes from a random node.</param>
    [Theory]
    [InlineData(1, 0.3, 15, false)]
    [InlineData(2, 0.5, 15, false)]
    [InlineData(3, 0.3, 5, false)]
    [InlineData(4, 0.3, 5, true)]
    [InlineData(5, 0.5, 15, true)]
    public void Load_balancer_that_picks_an_outdated_node_at_random_is_reported_and_causes_no_reorg(
        int seed, double share, int lag, bool isExecution)
    {
        Random random = new(seed);
        Start("a");
        Run(ForkAt - _now + 20, () => [Heads(_canonical)]);
        int reported = 0;
        for (int poll = 0; poll < 600; poll++)
        {
            Run(2, () => [isExecution ? Mix() : Pick()], interval: 2);
            ChainHeads heads = _follower.Heads;
            Assert.All(
                (BlockId?[])[heads.ContiguousHead, heads.Safe?.Id, heads.Finalized?.Id],
                head => Assert.Equal(_canonical[(int)head!.Value.Number].Id, head));
            if (_follower.Reconciler.Sources.HealthOf("a", Clock) == SourceHealth.Diverged) reported++;
        }

        Assert.InRange(reported, 500, 600);   // not while the outdated node misses all polls of 30 s
        Run(120, () => [Heads(_canonical)]);
        AssertFinalityIsCurrent();
        Assert.Equal(SourceHealth.Healthy, _follower.Reconciler.Sources.HealthOf("a", Clock));

        SourceHeads Mix() => new(Pick().Unsafe, Pick().Safe, Pick().Finalized) { MayMixNodes = true };

        SourceHeads Pick() =>
            random.NextDouble() < share ? new(_dead[_now - lag], _dead[_now - lag - 4], _dead[_now - 30]) : Heads(_canonical);
    }

    /// <summary>The heads may switch once to the outdated branch, but L1 needs much longer to finalize.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Load_balancer_that_prefers_the_outdated_node_at_the_fork_point_finalizes_no_dead_block(int polls)
    {
        const int FinalizedLag = 90;
        Start("a");
        Run(400, () => [polls++ % 5 > 1 ? Report(_dead, 4) : Report(_canonical, 0)], interval: 2);
        AssertFinalizedBelowFork();
        Run(30, () => [Report(_canonical, 0)]);
        BlockId finalized = _follower.Heads.Finalized!.Value.Id, head = _follower.Heads.ContiguousHead!.Value;
        Assert.Equal(_canonical[(int)finalized.Number].Id, finalized);
        Assert.Equal(_canonical[(int)head.Number].Id, head);

        SourceHeads Report(List<L2BlockRef> branch, int lag) =>
            new(branch[_now - lag], branch[_now - 4], branch[_now - FinalizedLag]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Load_balancer_that_picks_an_outdated_node_at_random_does_not_lower_a_signed_safe_head(bool isSupernode)
    {
        Random random = new(1);
        _hasGossip = true;
        Start("a");
        Run(ForkAt - _now + 20, () => [Heads(_canonical)]);
        for (int poll = 0; poll < 300; poll++)
        {
            ulong before = _follower.Heads.Safe!.Value.Id.Number;
            Run(2, () => [Pick() with { IsSupernode = isSupernode }], interval: 2);
            BlockId safe = _follower.Heads.Safe!.Value.Id;
            Assert.InRange(safe.Number, before, (ulong)_now);
            Assert.Equal(_canonical[(int)safe.Number].Id, safe);
        }

        SourceHeads Pick() => random.Next(2) == 0 ? Heads(_canonical) : new(_dead[ForkAt], _dead[ForkAt], _dead[ForkAt - 20]);
    }

    [Fact]
    public void Source_whose_poll_never_completes_is_awaited_for_30_s()
    {
        Start("a", "never polled");
        Run(14, () => [OpNode(_canonical)]);
        Assert.Null(_follower.Heads.Finalized);

        Run(60, () => [OpNode(_canonical)]);
        AssertFinalityIsCurrent();
    }

    [Fact]
    public void Source_whose_first_polls_fail_keeps_its_vote_after_a_start()
    {
        Start("a", "b");
        Run(50, () => [Heads(_canonical), Heads(_dead)]);
        _now += 150;
        Start("a", "b");
        Run(10, () => [null, Heads(_dead)]);
        Run(50, () => [Heads(_canonical), Heads(_dead)]);
        AssertFinalizedBelowFork();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Outvoted_source_finalizes_nothing_while_the_majority_is_down_for_minutes(bool isRestarted)
    {
        Start("a", "b", "c");
        Run(200, () => [Heads(_canonical), Heads(_canonical), Heads(_dead)]);
        if (isRestarted) Start("a", "b", "c");
        Run(100, () => [null, null, Heads(_dead)]);
        Assert.Equal(_canonical[290].Id, _follower.Heads.Safe?.Id);
        Run(20, () => [Heads(_canonical), Heads(_canonical), Heads(_dead)]);
        AssertFinalityIsCurrent();
    }

    [Fact]
    public void Finalized_block_below_the_stored_ones_does_not_count_if_another_node_may_have_reported_it()
    {
        (_hasGossip, _now, _options) = (true, 300, new FollowOptions());
        Start("a");
        Run(20, () => [Execution() with { Finalized = _dead[250] }]);
        Assert.Null(_follower.Heads.Finalized);
        Assert.NotEqual(FinalityWait.Confirmation, _follower.Heads.ForkChoice!.FinalityWait);

        Run(20, () => [Execution()]);
        AssertFinalityIsCurrent();

        SourceHeads Execution() =>
            Heads(_canonical) with { MayMixNodes = true, L1FinalizedTime = _canonical[_now - 20].Timestamp };
    }

    [Fact]
    public void Rejection_right_before_a_crash_holds_finality_while_the_client_stays_unreachable()
    {
        Start("a");
        Run(ForkAt - _now + 1, () => [Heads(_dead) with { Finalized = _dead[90] }]);
        Start("a");
        _follower.Reconciler.OnClientStatus(
            new ClientHeadStatus("new", "reth", "", _dead[ForkAt - 1].Id, _dead[ForkAt].Id, "1"), Clock);
        _follower.Reconcile(Clock);

        Start("a");
        for (int reports = 0; reports < 10; reports++)
        {
            _follower.Reconciler.OnClientStatus(new ClientHeadStatus("new", "", "", null, null), Clock);
            Run(15, () => [Heads(_dead)]);
        }

        AssertFinalizedBelowFork();
    }

    [Fact]
    public void Signed_blocks_prevent_finality_of_another_branch_after_hours_of_45_s_clock_skew()
    {
        (_hasGossip, _forkAt) = (true, 5_700);
        Start("a");
        Run(20, () => [Heads(_dead)]);
        _clockAhead = TimeSpan.FromSeconds(45);
        Run(_forkAt - _now - 20, () => [Heads(_dead)], interval: 100);
        Run(80, () => [Heads(_dead)]);
        BlockId finalized = _follower.Heads.Finalized!.Value.Id;
        Assert.Equal(_canonical[(int)finalized.Number].Id, finalized);
        Assert.Equal(_canonical[_now].Id, _follower.Heads.ContiguousHead);
    }

    private void Start(params string[] sources)
    {
        _names = sources;
        _follower.Start(_options, Clock, sources);
    }

    /// <param name="poll">Returns the response of each source; null for one that is down.</param>
    /// <param name="interval">Blocks per poll and reconcile pass.</param>
    private void Run(int blocks, Func<SourceHeads?[]> poll, int interval = 1)
    {
        for (; blocks > 0; blocks--)
        {
            for (_now++; _canonical.Count <= _now;)
            {
                _canonical.Add(_tree.Extend(_canonical[^1].Id));
                _dead.Add(_dead.Count < _forkAt ? _canonical[^1] : _tree.Extend(_dead[^1].Id));
            }

            if (_hasGossip) _follower.ReceiveGossip(_canonical[_now], Clock);
            if (_now % interval != 0) continue;
            foreach ((string name, SourceHeads? heads) in _names.Zip(poll()))
                _follower.Reconciler.Sources.OnResponse(name, heads, Clock);
            _follower.Tick(Clock);
        }
    }

    private SourceHeads OpNode(List<L2BlockRef> branch) => new(branch[_now], branch[_now - 10], branch[_now - 30]);

    /// <summary>An unidentified source, which may hide a kona-node.</summary>
    private SourceHeads Heads(List<L2BlockRef> branch) => OpNode(branch) with { HasUnknownImplementation = true };

    private SourceHeads Kona(List<L2BlockRef> branch) => OpNode(branch) with { SkipsParentCheck = true };

    private SourceHeads Outdated(List<L2BlockRef> branch) => Kona(branch) with { TrustedBefore = _chain.TimestampOf(ForkAt) };

    private void AssertFinalizedBelowFork() => Assert.InRange(_follower.Heads.Finalized?.Id.Number ?? 0, 0UL, ForkAt - 1UL);

    /// <summary>The proof takes two polls, or longer if the tip is reported late.</summary>
    private void AssertFinalityIsCurrent() =>
        Assert.Contains(_follower.Heads.Finalized!.Value.Block, _canonical[(_now - 36)..(_now - 29)]);
}
