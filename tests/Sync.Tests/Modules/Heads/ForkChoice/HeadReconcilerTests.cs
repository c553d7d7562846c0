using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>Tests individual reconcile passes on a fully known chain.</summary>
public sealed class HeadReconcilerTests
{
    private const ulong Length = 2_500;

    private static readonly DateTimeOffset Began = DateTimeOffset.FromUnixTimeSeconds(1_700_000_000);

    private readonly ChainSpec _chain = new(
        1, new BlockId(0, new Hash32([.. Enumerable.Repeat((byte)1, 32)])), (ulong)Began.ToUnixTimeSeconds(), default,
        ForkSchedule.FromGenesis(Fork.Lagoon), new BlockTime(0, 2_000));

    private readonly StoredChain _rows = new();
    private readonly BlockTree _tree;
    private readonly SimHeadStore _store;
    private PersistedHeadState _written = new();
    private bool _mayWrite = true;

    public HeadReconcilerTests()
    {
        _tree = new BlockTree(_chain);
        _store = new SimHeadStore(_rows, _tree, new HashSet<Hash32>());
    }

    /// <summary>op-node reports genesis until its client has synced. That must not trigger a backfill from genesis.</summary>
    [Fact]
    public async Task Source_that_reports_only_genesis_does_not_set_the_lowest_followed_height()
    {
        HeadReconciler reconciler = Make((Instant)Began);
        L2BlockRef genesis = new(_chain.Genesis, default, _chain.GenesisTime, null, 0);
        reconciler.Report(new SourceHeads(genesis, genesis, null), (Instant)Began);
        await reconciler.TickAsync((Instant)Began);
        Assert.Null(reconciler.Record.From);

        L2BlockRef tip = Grow(_chain.Genesis, 100);
        await reconciler.OnSignedBlockAsync(tip, TimeOf(tip));
        await reconciler.TickAsync(TimeOf(tip));
        Assert.Equal((tip.Id.Number, tip.Id), (reconciler.Record.From, reconciler.Heads.ContiguousHead));
    }

    /// <summary>The only source diverged hours ago. Restoring so many blocks would take a long time.</summary>
    [Fact]
    public async Task First_source_report_that_conflicts_with_thousands_of_blocks_causes_no_reorg()
    {
        L2BlockRef tip = Grow(_chain.Genesis, Length);
        HeadReconciler reconciler = Make(TimeOf(tip));
        await reconciler.OnSignedBlockAsync(tip, TimeOf(tip));
        await reconciler.TickAsync(TimeOf(tip));
        L2BlockRef other = _tree.Extend(_tree.Ancestor(tip, 10).Id);
        reconciler.Report(new SourceHeads(other, other, null), TimeOf(tip));
        await reconciler.TickAsync(TimeOf(tip));
        BlockRun run = Assert.Single(_rows.Runs(new BlockRange(1, ulong.MaxValue)));
        Assert.Equal((new BlockRange(1, Length), tip.Id.Hash), (run.Range, run.LastHash));
    }

    [Fact]
    public async Task Signed_tip_becomes_the_head_again_once_the_conflicting_trusted_source_is_removed()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        HeadReconciler reconciler = Make(TimeOf(tip), new FollowOptions { FollowsSourcesInConflict = true });
        await reconciler.OnSignedBlockAsync(tip, TimeOf(tip));
        await reconciler.TickAsync(TimeOf(tip));
        L2BlockRef other = _tree.Extend(_tree.Ancestor(tip, 90).Id);
        Instant silent = TimeOf(tip) + TimeSpan.FromSeconds(20);
        for (int poll = 0; poll < 2; poll++) reconciler.Report(new SourceHeads(other, other, null), silent);
        await reconciler.TickAsync(silent);
        Assert.NotEqual(tip.Id, reconciler.Heads.ContiguousHead);

        reconciler.ClearSources();
        await reconciler.TickAsync(silent);
        Assert.Equal((tip.Id, false), (reconciler.Heads.ContiguousHead, reconciler.Heads.ForkChoice!.RequiresAncestryCheck));
    }

    [Fact]
    public async Task Invalid_block_lowers_the_head_only_to_its_parent_while_the_safe_head_is_below_the_stored_blocks()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        _rows.Lose(new BlockRange(1, 89));
        Instant now = TimeOf(tip);
        HeadReconciler reconciler = Make(now, fetch: static _ => null);
        await reconciler.OnSignedBlockAsync(_tree.Ancestor(tip, 90), now);
        await reconciler.OnSignedBlockAsync(tip, now);
        reconciler.Report(new SourceHeads(_tree.Ancestor(tip, 99), _tree.Ancestor(tip, 50), null), now);
        foreach (string client in (string[])["reth", "geth"])
            reconciler.OnClientStatus(new ClientHeadStatus(client, client, client, null, tip.Id), now);

        await reconciler.TickAsync(now + TimeSpan.FromSeconds(5));

        Assert.Equal(new BlockId(99, tip.ParentHash), reconciler.Heads.ContiguousHead);
    }

    /// <summary>The clock of the machine was set back while the service was down.</summary>
    [Fact]
    public async Task Invalid_block_stays_non_canonical_after_a_restart_with_an_earlier_clock()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        Instant now = TimeOf(tip);
        HeadReconciler reconciler = Make(now);
        await reconciler.OnSignedBlockAsync(_tree.Ancestor(tip, 90), now);
        await reconciler.OnSignedBlockAsync(tip, now);
        BlockId below = new(tip.Id.Number - 1, tip.ParentHash);
        foreach (string client in (string[])["reth", "geth"])
            reconciler.OnClientStatus(new ClientHeadStatus(client, client, client, below, tip.Id), now);
        await reconciler.TickAsync(now + TimeSpan.FromSeconds(5));
        Assert.Equal(below, reconciler.Heads.ContiguousHead);

        now -= TimeSpan.FromHours(1);
        reconciler = Make(now);
        for (int i = 0; i < 10; i++) await reconciler.TickAsync(now + TimeSpan.FromSeconds(i));
        Assert.Equal(below, reconciler.Heads.ContiguousHead);
    }

    /// <summary>A node may need blocks below the followed range, and no range sync makes a rejected block canonical.</summary>
    [Fact]
    public async Task Non_canonical_ancestor_of_the_tip_is_restored_even_below_the_lowest_followed_height()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        HeadReconciler reconciler = Make(TimeOf(tip));
        await reconciler.OnSignedBlockAsync(tip, TimeOf(tip));
        _rows.Lower(new BlockRange(40, 40), TrustRank.None);
        await reconciler.TickAsync(TimeOf(tip));
        Assert.Equal((100UL, null), (reconciler.Record.From, _rows.FindBreak(1, tip.Id)));
    }

    /// <summary>Walking down a long branch takes several reconcile passes.</summary>
    /// <param name="last">Blocks from 590 up to this height become non-canonical.</param>
    [Theory]
    [InlineData(ulong.MaxValue)]
    [InlineData(590UL)]
    public async Task Undecided_reconcile_pass_does_not_report_non_canonical_blocks_as_contiguous(ulong last)
    {
        L2BlockRef tip = Grow(_chain.Genesis, 600);
        HeadReconciler reconciler = Make(TimeOf(tip));
        await reconciler.OnSignedBlockAsync(_tree.Ancestor(tip, 580), TimeOf(tip));
        await reconciler.TickAsync(TimeOf(tip));
        await reconciler.OnSignedBlockAsync(tip, TimeOf(tip));
        await reconciler.TickAsync(TimeOf(tip));
        L2BlockRef other = Grow(_tree.Ancestor(tip, 10).Id, 591), safe = _tree.Ancestor(tip, 5);
        await reconciler.OnSignedBlockAsync(other, TimeOf(other));
        reconciler.Report(new SourceHeads(safe, safe, null), TimeOf(other));
        _rows.Lower(new BlockRange(590, last), TrustRank.None);
        await reconciler.TickAsync(TimeOf(other));
        Assert.Null(reconciler.Heads.ContiguousHead);
    }

    /// <summary>In the common case, a new block costs one read, and so does an idle tick.</summary>
    [Fact]
    public async Task Next_signed_block_and_an_idle_tick_each_cost_one_store_call()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        HeadReconciler reconciler = Make(TimeOf(tip));
        await reconciler.OnSignedBlockAsync(tip, TimeOf(tip));
        await reconciler.TickAsync(TimeOf(tip));
        await reconciler.TickAsync(TimeOf(tip));
        L2BlockRef next = Grow(tip.Id, 1);
        long before = _store.Calls;
        await reconciler.OnSignedBlockAsync(next, TimeOf(next));
        Assert.Equal(
            (next.Id, next.Id, before + 1), (reconciler.Heads.Unsafe?.Id, reconciler.Heads.ContiguousHead, _store.Calls));
        await reconciler.TickAsync(TimeOf(next));
        Assert.Equal(before + 2, _store.Calls);
    }

    /// <summary>
    /// Without a signer, only the sources decide. A source that used EL sync reports its latest block as finalized, although that
    /// block may never reach L1, however much time passes.
    /// </summary>
    [Fact]
    public async Task In_the_source_mode_a_block_is_finalized_once_a_safe_block_builds_on_it()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100), below = _tree.Ancestor(tip, 99);
        HeadReconciler reconciler = Make(TimeOf(tip), new FollowOptions { Finality = FinalityMode.Source });
        reconciler.Report(new SourceHeads(tip, tip, tip), TimeOf(tip));
        for (int minute = 0; minute < 60; minute++) await reconciler.TickAsync(TimeOf(tip) + TimeSpan.FromMinutes(minute));
        Assert.Equal((tip.Id, null), (reconciler.Heads.Safe?.Id, reconciler.Heads.Finalized));

        reconciler.Report(new SourceHeads(tip, tip, below), TimeOf(tip) + TimeSpan.FromHours(1));
        await reconciler.TickAsync(TimeOf(tip) + TimeSpan.FromHours(1));
        Assert.Equal(below.Id, reconciler.Heads.Finalized?.Id);
    }

    /// <summary>Peers serve the current chain. Requesting a replaced block would get them penalized wrongly.</summary>
    [Fact]
    public async Task Backfill_whose_highest_block_was_reorged_out_is_replaced_by_one_on_the_new_branch()
    {
        L2BlockRef shared = Grow(_chain.Genesis, 100);
        HeadReconciler reconciler = Make(TimeOf(shared), fetch: static _ => null);
        await reconciler.OnSignedBlockAsync(shared, TimeOf(shared));
        await reconciler.TickAsync(TimeOf(shared));
        L2BlockRef left = shared, taken = shared;
        for (int i = 0; i < 60; i++) (left, taken) = (_tree.Extend(left.Id), _tree.Extend(taken.Id));
        await reconciler.OnSignedBlockAsync(left, TimeOf(left));
        await reconciler.TickAsync(TimeOf(left));
        Assert.Equal(left.Id, Assert.Single(reconciler.Record.Backfills).Value.Top);

        L2BlockRef next = _tree.Extend(taken.Id);
        await reconciler.OnSignedBlockAsync(next, TimeOf(next));
        await reconciler.TickAsync(TimeOf(next));
        Assert.Equal(next.Id, Assert.Single(reconciler.Record.Backfills).Value.Top);
    }

    /// <summary>A peer serves only the current chain, so a range that has stored part of an abandoned branch is stuck.</summary>
    [Fact]
    public async Task Backfill_stuck_after_storing_some_blocks_is_replaced_by_one_anchored_at_the_missing_block()
    {
        L2BlockRef shared = Grow(_chain.Genesis, 100), tip = shared;
        for (int i = 0; i < 60; i++) tip = _tree.Extend(tip.Id);
        BlockId missing = _tree.Ancestor(tip, 130).Id;
        SimHeadRanges ranges = new(_rows, hash => hash == missing.Hash ? null : _tree.Find(hash), _store.Call);
        HeadReconciler reconciler = new(_chain, new FollowOptions(), _store, ranges, static _ => default, new(), TimeOf(shared));
        await reconciler.OnSignedBlockAsync(shared, TimeOf(shared));
        await reconciler.OnSignedBlockAsync(tip, TimeOf(tip));
        await reconciler.TickAsync(TimeOf(tip));
        ranges.Advance();
        await reconciler.TickAsync(TimeOf(tip) + TimeSpan.FromSeconds(2));
        Assert.Equal(missing, Assert.Single(reconciler.Record.Backfills).Value.Top);
    }

    /// <summary>
    /// The sources are on their own branch, no common ancestor is known, and clients reject the sequencer's branch.
    /// </summary>
    [Fact]
    public async Task Block_rejected_by_two_clients_stays_non_canonical_while_the_source_is_on_another_branch()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100), source = _tree.Ancestor(tip, 20);
        for (int i = 0; i < 60; i++) source = _tree.Extend(source.Id);
        BlockId invalid = _tree.Ancestor(tip, 95).Id;
        BlockId parent = _tree.Ancestor(tip, 94).Id;
        HeadReconciler reconciler = Make(TimeOf(tip));
        foreach (string client in (string[])["reth", "geth"])
            reconciler.OnClientStatus(
                new ClientHeadStatus(client, client, client, parent, invalid), TimeOf(tip) - TimeSpan.FromSeconds(30));
        for (int i = 0; i < 30; i++)
        {
            tip = Grow(tip.Id, 1);
            reconciler.Report(new SourceHeads(source, source, null), TimeOf(tip));
            await reconciler.OnSignedBlockAsync(tip, TimeOf(tip));
            await reconciler.TickAsync(TimeOf(tip));
            Assert.False(reconciler.Heads.Unsafe?.Id.Number >= invalid.Number);
            Assert.False(_rows.Find(invalid.Number) is { Rank: >= TrustRank.Signed });
        }
    }

    /// <summary>The machine's clock was minutes ahead at startup and has since been corrected.</summary>
    [Fact]
    public async Task Clock_that_was_ahead_at_startup_does_not_make_signatures_stale()
    {
        TimeSpan ahead = TimeSpan.FromMinutes(5);
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        HeadReconciler reconciler = Make(TimeOf(tip) + ahead);
        reconciler.ClockAdjustment = -ahead;
        for (int i = 0; i < 3; i++)
        {
            tip = Grow(tip.Id, 1);
            await reconciler.OnSignedBlockAsync(tip, TimeOf(tip) + ahead);
            reconciler.Report(new SourceHeads(tip, _tree.Ancestor(tip, 90), _tree.Ancestor(tip, 80)), TimeOf(tip) + ahead);
            await reconciler.TickAsync(TimeOf(tip) + ahead);
        }

        Assert.Equal((tip.Id, 80UL), (reconciler.Heads.ForkChoice!.Signed, reconciler.Heads.Finalized?.Id.Number));
        Assert.Equal(TrustRank.Finalized, _rows.Find(80)?.Rank);
        Assert.Equal(_chain.TimeOf(tip.Id.Number), reconciler.Heads.Unsafe?.Since);   // otherwise it is reported as minutes late
    }

    /// <summary>
    /// Another process has taken over the chain and made blocks non-canonical for a reason unknown to this one.
    /// </summary>
    [Fact]
    public async Task Reconciler_that_cannot_persist_its_state_throws_and_restores_no_non_canonical_block()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        HeadReconciler reconciler = Make(TimeOf(tip));
        await reconciler.OnSignedBlockAsync(tip, TimeOf(tip));
        await reconciler.TickAsync(TimeOf(tip));
        _mayWrite = false;
        _rows.Lower(new BlockRange(90, ulong.MaxValue), TrustRank.None);
        for (int i = 1; i < 9; i++)
            await Assert.ThrowsAsync<IOException>(async () => await reconciler.TickAsync(TimeOf(tip) + TimeSpan.FromSeconds(i)));
        Assert.Equal(89UL, _rows.Runs(new BlockRange(1, ulong.MaxValue))[^1].Range.Last);
    }

    /// <summary>Thousands of non-canonical blocks are restored, even where another branch occupies their heights.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Restoring_thousands_of_blocks_is_spread_over_several_reconcile_passes(bool isBeside)
    {
        L2BlockRef tip = Grow(_chain.Genesis, Length);
        _rows.Lower(new BlockRange(10, ulong.MaxValue), TrustRank.None);
        if (isBeside)
        {
            L2BlockRef other = Grow(_tree.Ancestor(tip, 9).Id, Length - 100);
            IEnumerable<int> heights = Enumerable.Range(10, (int)Length - 100);
            _rows.Repoint([.. heights.Select(n => _tree.Ancestor(other, (ulong)n).Id)], TrustRank.Signed);
        }

        Instant now = TimeOf(tip);
        HeadReconciler reconciler = Make(
            now, new FollowOptions { Depth = FollowOptions.All, Signer = new Address(new byte[20]) });
        await reconciler.OnSignedBlockAsync(tip, now);
        for (int i = 0; i < 100 && reconciler.Heads.ContiguousHead != tip.Id; i++)
        {
            long before = _store.Calls;
            await reconciler.TickAsync(now += TimeSpan.FromMilliseconds(250));
            Assert.InRange(_store.Calls - before, 1, 1_500);
        }

        Assert.Equal((tip.Id, null), (reconciler.Heads.ContiguousHead, _rows.FindBreak(1, tip.Id)));
    }

    private Instant TimeOf(L2BlockRef block) => (Instant)_chain.TimeOf(block.Id.Number);

    private L2BlockRef Grow(BlockId parent, ulong count)
    {
        L2BlockRef block = default;
        for (; count > 0; count--)
        {
            block = _tree.Extend(parent);
            _rows.Append(block.Id, block.ParentHash, TrustRank.Signed);
            parent = block.Id;
        }

        return block;
    }

    private HeadReconciler Make(Instant now, FollowOptions? following = null, Func<Hash32, L2BlockRef?>? fetch = null) => new(
        _chain, following ?? new FollowOptions { Signer = new Address(new byte[20]) }, _store,
        new SimHeadRanges(_rows, fetch ?? _tree.Find, _store.Call), record =>
        {
            if (!_mayWrite) throw new IOException("another one has written");
            _written = record;
            return default;
        },
        _written, now);
}
