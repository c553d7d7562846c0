using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Heads;
using OpSync.Sync.Heads.ForkChoice;

namespace OpSync.Sync.Tests.Heads.ForkChoice;

/// <summary>Single looks at a chain of which everything is known.</summary>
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

    /// <summary>An op-node says so until its client has synced. The chain is not to be fetched from there.</summary>
    [Fact]
    public async Task Source_that_only_knows_genesis_does_not_choose_how_far_down_the_chain_goes()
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

    /// <summary>An only source lost the chain hours ago. To bring so many blocks back would take long.</summary>
    [Fact]
    public async Task First_word_against_thousands_of_blocks_takes_none_from_readers()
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
    public async Task Source_that_was_taken_out_refuses_nothing_any_more()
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
    public async Task Invalid_block_stays_hidden_after_a_start_with_an_earlier_clock()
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

    /// <summary>Nobody knows any more whether the sources have a block that they named on another branch.</summary>
    [Fact]
    public async Task Named_blocks_are_all_of_the_branch_that_the_sources_are_on()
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

    /// <summary>A node needs blocks from below those that are followed. No range gives readers a block that was
    /// refused.</summary>
    [Fact]
    public async Task Block_that_was_refused_once_comes_back_also_below_the_followed_ones()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100);
        HeadReconciler look = Make(TimeOf(tip));
        await look.OnSignedBlockAsync(tip, TimeOf(tip));
        _rows.Lower(new BlockRange(40, 40), TrustRank.None);
        await look.TickAsync(TimeOf(tip));
        Assert.Equal((100UL, null), (look.Record.From, _rows.FindBreak(1, tip.Id)));
    }

    /// <summary>The way down a long branch takes several looks.</summary>
    /// <param name="last">Readers lose the blocks from 590 up to here.</param>
    [Theory]
    [InlineData(ulong.MaxValue)]
    [InlineData(590UL)]
    public async Task Look_that_cannot_choose_yet_calls_nothing_whole_that_readers_have_lost(ulong last)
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

    /// <summary>Nearly always a block costs one read, and a moment in which nothing happens costs one.</summary>
    [Fact]
    public async Task Next_block_costs_one_read()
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

    /// <summary>Without a signer, the sources decide alone. One that has synced by its client calls the newest block final, and
    /// L1 may never have it, however late it is.</summary>
    [Fact]
    public async Task Without_a_sequencer_a_block_is_final_once_a_safe_one_builds_on_it()
    {
        L2BlockRef tip = Grow(_chain.Genesis, 100), below = _tree.Ancestor(tip, 99);
        HeadReconciler look = Make(TimeOf(tip), new FollowOptions());
        look.Report(new SourceHeads(tip, tip, tip), TimeOf(tip));
        for (int minute = 0; minute < 60; minute++) await look.TickAsync(TimeOf(tip) + TimeSpan.FromMinutes(minute));
        Assert.Equal((tip.Id, null), (look.Heads.Safe?.Id, look.Heads.Finalized));

        look.Report(new SourceHeads(tip, tip, below), TimeOf(tip) + TimeSpan.FromHours(1));
        for (int i = 0; i < 2; i++) await look.TickAsync(TimeOf(tip) + TimeSpan.FromHours(1));   // it is written first
        Assert.Equal(below.Id, look.Heads.Finalized?.Id);
    }

    /// <summary>Peers give what the chain has now. Whoever asks them for a replaced block would call them liars.</summary>
    [Fact]
    public async Task Range_whose_top_was_replaced_gives_way_to_one_of_the_new_branch()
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

    /// <summary>The sources are on a branch of their own, no block is known that both have, and clients refuse the
    /// sequencer's.</summary>
    [Fact]
    public async Task Invalid_block_is_never_the_chain_whatever_the_sources_say()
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

    /// <summary>The clock of the machine was ahead by minutes at the start, and was set right since.</summary>
    [Fact]
    public async Task Clock_that_was_ahead_at_the_start_makes_no_signature_old()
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
        Assert.Equal(_chain.TimeOf(tip.Id.Number), look.Heads.Unsafe?.Since);   // else it is said to have come minutes late
    }

    /// <summary>Another process follows the chain by now, and has hidden blocks for a reason that this one does not
    /// know.</summary>
    [Fact]
    public async Task Who_has_lost_the_chain_undoes_nothing()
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

    /// <summary>Thousands of blocks that were hidden come back, also where another branch has their heights.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Way_along_thousands_of_hidden_blocks_takes_several_looks(bool isBeside)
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
