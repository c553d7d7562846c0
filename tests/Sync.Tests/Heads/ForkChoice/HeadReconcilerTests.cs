using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Heads;
using OpSync.Sync.Heads.ForkChoice;

namespace OpSync.Sync.Tests.Heads.ForkChoice;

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
        HeadReconciler look = Make((Instant)Began);
        L2BlockRef genesis = new(_chain.Genesis, default, _chain.GenesisTime, null, 0);
        look.Report(new SourceHeads(genesis, genesis, null), (Instant)Began);
        await look.TickAsync((Instant)Began);
        Assert.Null(look.Record.From);

        L2BlockRef tip = Grow(_chain.Genesis, 100);
        await look.OnSignedBlockAsync(tip, TimeOf(tip));
        await look.TickAsync(TimeOf(tip));
        Assert.Equal((tip.Id.Number, tip.Id), (look.Record.From, look.Heads.ContiguousHead));
    }

    /// <summary>The only source diverged hours ago. Restoring so many blocks would take a long time.</summary>
    [Fact]
    public async Task First_source_report_that_conflicts_with_thousands_of_blocks_causes_no_reorg()
    {
        L2BlockRef tip = Grow(_chain.Genesis, Length);
        HeadReconciler look = Make(TimeOf(tip));
        await look.OnSignedBlockAsync(tip, TimeOf(tip));
        await look.TickAsync(TimeOf(tip));
        L2BlockRef other = _tree.Extend(_tree.Ancestor(tip, 10).Id);
        look.Report(new SourceHeads(other, other, null), TimeOf(tip));
        await look.TickAsync(TimeOf(tip));
        BlockRun run = Assert.Single(_rows.Islands(new BlockRange(1, ulong.MaxValue)));
        Assert.Equal((new BlockRange(1, Length), tip.Id.Hash), (run.Range, run.LastHash));
    }

    [Fact]
    public async Task Signed_tip_becomes_the_head_again_once_the_conflicting_trusted_source_is_removed()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        HeadReconciler look = Make(TimeOf(tip));
        await look.OnSignedBlockAsync(tip, TimeOf(tip));
        await look.TickAsync(TimeOf(tip));
        L2BlockRef other = _tree.Extend(_tree.Ancestor(tip, 90).Id);
        Instant silent = TimeOf(tip) + TimeSpan.FromSeconds(20);
        look.Report(new SourceHeads(other, other, null), silent);
        await look.TickAsync(silent);
        Assert.NotEqual(tip.Id, look.Heads.ContiguousHead);

        look.ClearSources();
        await look.TickAsync(silent);
        Assert.Equal((tip.Id, false), (look.Heads.ContiguousHead, look.Heads.ForkChoice!.RequiresAncestryCheck));
    }

    /// <summary>The clock of the machine was set back while the service was down.</summary>
    [Fact]
    public async Task Invalid_block_stays_non_canonical_after_a_restart_with_an_earlier_clock()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        Instant now = TimeOf(tip);
        HeadReconciler look = Make(now);
        await look.OnSignedBlockAsync(_tree.Ancestor(tip, 90), now);
        await look.OnSignedBlockAsync(tip, now);
        foreach (string client in (string[])["reth", "geth"])
            look.OnClientStatus(new ClientHeadStatus(client, client, client, null, tip.Id, IsKept: true), now);
        await look.TickAsync(now + TimeSpan.FromSeconds(5));
        BlockId below = new(tip.Id.Number - 1, tip.ParentHash);
        Assert.Equal(below, look.Heads.ContiguousHead);

        now -= TimeSpan.FromHours(1);
        look = Make(now);
        for (int i = 0; i < 10; i++) await look.TickAsync(now + TimeSpan.FromSeconds(i));
        Assert.Equal(below, look.Heads.ContiguousHead);
    }

    /// <summary>
    /// Once the sources switch branches, it is unknown whether they still have a block that they reported on the old one.
    /// </summary>
    [Fact]
    public async Task Block_reported_by_a_trusted_source_is_forgotten_when_the_source_switches_branch()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        HeadReconciler look = Make(TimeOf(tip));
        await look.OnSignedBlockAsync(tip, TimeOf(tip));
        L2BlockRef left = _tree.Ancestor(tip, 95), common = _tree.Ancestor(tip, 90);
        look.Report(new SourceHeads(left, left, common), TimeOf(tip));
        await look.TickAsync(TimeOf(tip));
        L2BlockRef safe = Grow(common.Id, 8);
        look.Report(new SourceHeads(safe, safe, common), TimeOf(tip));
        await look.TickAsync(TimeOf(tip));
        Assert.DoesNotContain(left, look.Record.Inputs.SourceBlocks);
        Assert.Contains(safe, look.Record.Inputs.SourceBlocks);
    }

    /// <summary>A node may need blocks below the followed range, and no range sync makes a rejected block canonical.</summary>
    [Fact]
    public async Task Non_canonical_ancestor_of_the_tip_is_restored_even_below_the_lowest_followed_height()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        HeadReconciler look = Make(TimeOf(tip));
        await look.OnSignedBlockAsync(tip, TimeOf(tip));
        _rows.Lower(new BlockRange(40, 40), TrustRank.None);
        await look.TickAsync(TimeOf(tip));
        Assert.Equal((100UL, null), (look.Record.From, _rows.FindBreak(1, tip.Id)));
    }

    /// <summary>Walking down a long branch takes several reconcile passes.</summary>
    /// <param name="last">Blocks from 590 up to this height become non-canonical.</param>
    [Theory]
    [InlineData(ulong.MaxValue)]
    [InlineData(590UL)]
    public async Task Undecided_reconcile_pass_does_not_report_non_canonical_blocks_as_contiguous(ulong last)
    {
        L2BlockRef tip = Grow(_chain.Genesis, 600);
        HeadReconciler look = Make(TimeOf(tip));
        await look.OnSignedBlockAsync(_tree.Ancestor(tip, 580), TimeOf(tip));
        await look.TickAsync(TimeOf(tip));
        await look.OnSignedBlockAsync(tip, TimeOf(tip));
        await look.TickAsync(TimeOf(tip));
        L2BlockRef other = Grow(_tree.Ancestor(tip, 10).Id, 591), safe = _tree.Ancestor(tip, 5);
        await look.OnSignedBlockAsync(other, TimeOf(other));
        look.Report(new SourceHeads(safe, safe, null), TimeOf(other));
        _rows.Lower(new BlockRange(590, last), TrustRank.None);
        await look.TickAsync(TimeOf(other));
        Assert.Null(look.Heads.ContiguousHead);
    }

    /// <summary>In the common case, a new block costs one read, and so does an idle tick.</summary>
    [Fact]
    public async Task Next_signed_block_and_an_idle_tick_each_cost_one_store_call()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        HeadReconciler look = Make(TimeOf(tip));
        await look.OnSignedBlockAsync(tip, TimeOf(tip));
        await look.TickAsync(TimeOf(tip));
        await look.TickAsync(TimeOf(tip));
        L2BlockRef next = Grow(tip.Id, 1);
        long before = _store.Calls;
        await look.OnSignedBlockAsync(next, TimeOf(next));
        Assert.Equal((next.Id, next.Id, before + 1), (look.Heads.Unsafe?.Id, look.Heads.ContiguousHead, _store.Calls));
        await look.TickAsync(TimeOf(next));
        Assert.Equal(before + 2, _store.Calls);
    }

    /// <summary>
    /// Without a signer, only the sources decide. A source that used EL sync reports its latest block as finalized, although that
    /// block may never reach L1, however much time passes.
    /// </summary>
    [Fact]
    public async Task Without_a_signer_a_block_is_finalized_once_a_safe_block_builds_on_it()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100), below = _tree.Ancestor(tip, 99);
        HeadReconciler look = Make(TimeOf(tip), new FollowOptions());
        look.Report(new SourceHeads(tip, tip, tip), TimeOf(tip));
        for (int minute = 0; minute < 60; minute++) await look.TickAsync(TimeOf(tip) + TimeSpan.FromMinutes(minute));
        Assert.Equal((tip.Id, null), (look.Heads.Safe?.Id, look.Heads.Finalized));

        look.Report(new SourceHeads(tip, tip, below), TimeOf(tip) + TimeSpan.FromHours(1));
        for (int i = 0; i < 2; i++) await look.TickAsync(TimeOf(tip) + TimeSpan.FromHours(1));   // the first pass persists it
        Assert.Equal(below.Id, look.Heads.Finalized?.Id);
    }

    /// <summary>Peers serve the current chain. Requesting a replaced block would get them penalized wrongly.</summary>
    [Fact]
    public async Task Backfill_whose_highest_block_was_reorged_out_is_replaced_by_one_on_the_new_branch()
    {
        L2BlockRef shared = Grow(_chain.Genesis, 100);
        HeadReconciler look = Make(TimeOf(shared), fetch: static _ => null);
        await look.OnSignedBlockAsync(shared, TimeOf(shared));
        await look.TickAsync(TimeOf(shared));
        L2BlockRef left = shared, taken = shared;
        for (int i = 0; i < 60; i++) (left, taken) = (_tree.Extend(left.Id), _tree.Extend(taken.Id));
        await look.OnSignedBlockAsync(left, TimeOf(left));
        await look.TickAsync(TimeOf(left));
        Assert.Equal(left.Id, Assert.Single(look.Record.Backfills).Value.Top);

        L2BlockRef next = _tree.Extend(taken.Id);
        await look.OnSignedBlockAsync(next, TimeOf(next));
        await look.TickAsync(TimeOf(next));
        Assert.Equal(next.Id, Assert.Single(look.Record.Backfills).Value.Top);
    }

    /// <summary>A peer serves only the current chain, so a range that has stored part of an abandoned branch is stuck.</summary>
    [Fact]
    public async Task Backfill_stuck_after_storing_some_blocks_is_replaced_by_one_anchored_at_the_missing_block()
    {
        L2BlockRef shared = Grow(_chain.Genesis, 100), tip = shared;
        for (int i = 0; i < 60; i++) tip = _tree.Extend(tip.Id);
        BlockId missing = _tree.Ancestor(tip, 130).Id;
        SimHeadRanges ranges = new(_rows, hash => hash == missing.Hash ? null : _tree.Find(hash), _store.Call);
        HeadReconciler look = new(_chain, new FollowOptions(), _store, ranges, static _ => default, new(), TimeOf(shared));
        await look.OnSignedBlockAsync(shared, TimeOf(shared));
        await look.OnSignedBlockAsync(tip, TimeOf(tip));
        await look.TickAsync(TimeOf(tip));
        ranges.Advance();
        await look.TickAsync(TimeOf(tip) + TimeSpan.FromSeconds(2));
        Assert.Equal(missing, Assert.Single(look.Record.Backfills).Value.Top);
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
        HeadReconciler look = Make(TimeOf(tip));
        foreach (string client in (string[])["reth", "geth"])
            look.OnClientStatus(
                new ClientHeadStatus(client, client, client, null, invalid, IsKept: true), TimeOf(tip) - TimeSpan.FromMinutes(1));
        for (int i = 0; i < 30; i++)
        {
            tip = Grow(tip.Id, 1);
            look.Report(new SourceHeads(source, source, null), TimeOf(tip));
            await look.OnSignedBlockAsync(tip, TimeOf(tip));
            await look.TickAsync(TimeOf(tip));
            Assert.False(look.Heads.Unsafe?.Id.Number >= invalid.Number);
            Assert.False(_rows.Find(invalid.Number) is { Rank: >= TrustRank.Signed });
        }
    }

    /// <summary>The machine's clock was minutes ahead at startup and has since been corrected.</summary>
    [Fact]
    public async Task Clock_that_was_ahead_at_startup_does_not_make_signatures_stale()
    {
        TimeSpan ahead = TimeSpan.FromMinutes(5);
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        HeadReconciler look = Make(TimeOf(tip) + ahead);
        look.ClockAdjustment = -ahead;
        for (int i = 0; i < 3; i++)
        {
            tip = Grow(tip.Id, 1);
            await look.OnSignedBlockAsync(tip, TimeOf(tip) + ahead);
            look.Report(new SourceHeads(tip, _tree.Ancestor(tip, 90), _tree.Ancestor(tip, 80)), TimeOf(tip) + ahead);
            await look.TickAsync(TimeOf(tip) + ahead);
        }

        Assert.Equal((TimeOf(tip) + ahead, 80UL), (look.Record.Inputs.LastSignedAt, look.Heads.Finalized?.Id.Number));
        Assert.Equal(TrustRank.Finalized, _rows.Find(80)?.Rank);
        Assert.Equal(_chain.TimeOf(tip.Id.Number), look.Heads.Unsafe?.Since);   // otherwise it is reported as minutes late
    }

    /// <summary>
    /// Another process has taken over the chain and made blocks non-canonical for a reason unknown to this one.
    /// </summary>
    [Fact]
    public async Task Reconciler_that_cannot_persist_its_state_throws_and_restores_no_non_canonical_block()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        HeadReconciler look = Make(TimeOf(tip));
        await look.OnSignedBlockAsync(tip, TimeOf(tip));
        await look.TickAsync(TimeOf(tip));
        _mayWrite = false;
        _rows.Lower(new BlockRange(90, ulong.MaxValue), TrustRank.None);
        for (int i = 1; i < 9; i++)
            await Assert.ThrowsAsync<IOException>(async () => await look.TickAsync(TimeOf(tip) + TimeSpan.FromSeconds(i)));
        Assert.Equal(89UL, _rows.Islands(new BlockRange(1, ulong.MaxValue))[^1].Range.Last);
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
        HeadReconciler look = Make(now, new FollowOptions { Depth = FollowOptions.All, Signer = new Address(new byte[20]) });
        await look.OnSignedBlockAsync(tip, now);
        for (int i = 0; i < 100 && look.Heads.ContiguousHead != tip.Id; i++)
        {
            long before = _store.Calls;
            await look.TickAsync(now += TimeSpan.FromMilliseconds(250));
            Assert.InRange(_store.Calls - before, 1, 1_500);
        }

        Assert.Equal((tip.Id, null), (look.Heads.ContiguousHead, _rows.FindBreak(1, tip.Id)));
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
