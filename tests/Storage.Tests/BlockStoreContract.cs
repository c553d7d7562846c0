using System.Runtime.InteropServices;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.StorageCrashHost;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;
using Xunit;

namespace OpSync.Storage.Tests;

/// <summary>Contract tests for every block store. A store's test class derives from this and opens an empty store.</summary>
public abstract class BlockStoreContract : IAsyncLifetime
{
    private static readonly BlockRange Everything = new(0, ulong.MaxValue);

    protected TestChain Chain { get; } = new(seed: 1);

    protected TestChain Fork { get; } = new(seed: 2);

    protected IBlockStore Store { get; private set; } = null!;

    protected static CancellationToken Token => TestContext.Current.CancellationToken;

    protected abstract ValueTask<IBlockStore> OpenAsync();

    public async ValueTask InitializeAsync() => Store = await OpenAsync();

    public virtual async ValueTask DisposeAsync()
    {
        if (Store is not null) await Store.DisposeAsync();   // null if opening it skipped the test
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task New_store_reports_its_chain_and_is_empty()
    {
        Assert.Equal((TestChain.Identity.ChainId, TestChain.Identity.GenesisHash), (Store.ChainId, Store.GenesisHash));
        Assert.Equal(0, await Store.CountAsync(Token));
        Assert.Null(await Store.GetAsync(5, TrustRank.None, Token));
        Assert.Null(await Store.GetAsync(Chain.Hash(5), Token));
        Assert.Null(await Store.GetCanonicalAsync(5, Token));
        Assert.Empty(await Store.GetRunsAsync(Everything, TrustRank.None, Token));
        Assert.Empty(await Store.ReadAsync(Everything, TrustRank.None, 10, 1000, Token));
        Assert.Equal(0, await Store.PruneBelowAsync(ulong.MaxValue, Token));
    }

    [Fact]
    public async Task Blocks_are_read_into_one_page_buffer_and_a_larger_block_gets_its_own()
    {
        const int pageBytes = 1 << 20;
        StoredBlock[] blocks = [.. Enumerable.Range(1, 30).Select(n => Chain.Block((ulong)n, 200_000, signed: n % 2 == 0))];
        StoredBlock large = Chain.Block(31) with { Wire = Enumerable.Range(0, pageBytes + 1).Select(n => (byte)n).ToArray() };
        await Store.AppendAsync([.. blocks.Append(large).Select(static b => new AppendItem(b, TrustRank.Signed))], Token);
        using BlockBufferScope first = new() { PageBytes = pageBytes }, second = new() { PageBytes = pageBytes };

        IReadOnlyList<StoredBlock> page = await Store.ReadAsync(new(1, 31), TrustRank.Signed, 256, pageBytes, first, Token);
        IReadOnlyList<StoredBlock> last = await Store.ReadAsync(new(31, 40), TrustRank.Signed, 256, pageBytes, second, Token);

        Assert.InRange(page.Sum(static b => b.Wire.Length), pageBytes - blocks[page.Count].Wire.Length + 1, pageBytes);
        Assert.All(page, (block, index) => Assert.True(TestChain.Same(blocks[index], block)));
        Assert.Single(page.Select(static b => MemoryMarshal.TryGetArray(b.Wire, out var part) ? part.Array : []).Distinct());
        Assert.True(TestChain.Same(large, Assert.Single(last)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Appended_block_is_read_back_by_number_and_hash(bool signed)
    {
        StoredBlock block = Chain.Block(7, signed: signed);
        AppendResult result = Assert.Single(await Store.AppendAsync([new AppendItem(block, TrustRank.Safe)], Token));
        Assert.Equal(new AppendResult(block.Id, Inserted: true, null, null), result);
        Assert.True(TestChain.Same(block, await Store.GetAsync(7, TrustRank.None, Token)));
        Assert.True(TestChain.Same(block, await Store.GetAsync(block.Hash, Token)));
        Assert.Equal(new CanonicalEntry(7, block.Hash, TrustRank.Safe), await Store.GetCanonicalAsync(7, Token));
        Assert.Null(await Store.GetAsync(6, TrustRank.None, Token));
        Assert.Null(await Store.GetAsync(block.ParentHash, Token));
    }

    [Fact]
    public async Task Head_is_the_highest_block_with_at_least_the_requested_rank()
    {
        Assert.Null(await Store.GetHeadAsync(TrustRank.None, Token));
        await Store.AppendAsync(
            [
                new(Chain.Block(7), TrustRank.Safe), new(Chain.Block(900), TrustRank.Signed),
                new(Chain.Block(901), TrustRank.Caller)
            ],
            Token);
        await Store.AppendAsync([new(Chain.Block(8), TrustRank.Configured)], Token);
        Assert.Equal(Chain.Block(901).Id, await Store.GetHeadAsync(TrustRank.None, Token));
        Assert.Equal(Chain.Block(900).Id, await Store.GetHeadAsync(TrustRank.Signed, Token));
        Assert.Equal(Chain.Block(8).Id, await Store.GetHeadAsync(TrustRank.Configured, Token));
        Assert.Null(await Store.GetHeadAsync(TrustRank.Finalized, Token));
    }

    [Fact]
    public async Task Links_are_read_upward_until_a_gap_or_a_lower_rank()
    {
        await Store.AppendAsync([.. Chain.Items(3, 6), .. Chain.Items(8, 9)], Token);

        Assert.Equal(
            [Chain.Block(4).Link, Chain.Block(5).Link, Chain.Block(6).Link],
            await Store.ReadLinksAsync(new BlockRange(4, 9), TrustRank.Signed, Token));
        Assert.Equal([Chain.Block(8).Link], await Store.ReadLinksAsync(new BlockRange(8, 8), TrustRank.Signed, Token));
        Assert.Empty(await Store.ReadLinksAsync(new BlockRange(7, 9), TrustRank.Signed, Token));
        Assert.Empty(await Store.ReadLinksAsync(new BlockRange(3, 6), TrustRank.Finalized, Token));
        Assert.Empty(await Store.ReadLinksAsync(new BlockRange(ulong.MaxValue, ulong.MaxValue), TrustRank.Signed, Token));
    }

    [Fact]
    public async Task Ancestors_are_read_downward_on_any_branch_until_a_block_is_missing()
    {
        TestChain fork = new(2, trunk: 1, splitAt: 7);
        await Store.AppendAsync([.. Chain.Items(1, 3), .. Chain.Items(5, 9)], Token);
        await Store.AppendAsync(fork.Items(7, 8, TrustRank.Signed), Token);

        Assert.Equal([Chain.Hash(8), Chain.Hash(7)], await Store.ReadAncestorsAsync(Chain.Block(9).Id, 2, Token));
        Assert.Equal(
            [fork.Hash(7), Chain.Hash(6), Chain.Hash(5), Chain.Hash(4)],
            await Store.ReadAncestorsAsync(fork.Block(8).Id, 100, Token));
        Assert.Empty(await Store.ReadAncestorsAsync(fork.Block(9).Id, 100, Token));
        Assert.Empty(await Store.ReadAncestorsAsync(new BlockId(ulong.MaxValue, Chain.Hash(9)), 100, Token));
    }

    [Fact]
    public async Task Headers_are_read_downward_until_a_block_or_its_header_is_missing()
    {
        AppendItem[] items = Chain.Items(3, 9);
        for (int i = 0; i < items.Length; i++)
        {
            // Block 5 was stored without its header, as by an older version.
            if (items[i].Block.Number != 5) items[i] = items[i] with { Block = items[i].Block with { Header = [(byte)i, 7] } };
        }

        await Store.AppendAsync(items, Token);
        Assert.Equal([9, 8, 7, 6], await HeightsAsync(9, 100));
        Assert.Equal([8, 7], await HeightsAsync(8, 2));
        Assert.Equal([4, 3], await HeightsAsync(4, 100));
        Assert.Empty(await HeightsAsync(5, 100));
        Assert.Empty(await HeightsAsync(10, 100));
        Assert.Empty(await HeightsAsync(ulong.MaxValue, 100));
        Assert.Empty(await Store.ReadHeadersAsync(9, TrustRank.Finalized, 100, Token));
        StoredHeader header = (await Store.ReadHeadersAsync(8, TrustRank.Signed, 1, Token))[0];
        Assert.Equal((Chain.Block(8).Id, Chain.Hash(7)), (header.Id, header.ParentHash));
        Assert.Equal([5, 7], header.Rlp);

        await Store.PruneBelowAsync(9, Token);
        Assert.Equal([9], await HeightsAsync(9, 100));

        async Task<ulong[]> HeightsAsync(ulong from, int countMax) =>
            [.. (await Store.ReadHeadersAsync(from, TrustRank.Signed, countMax, Token)).Select(static h => h.Id.Number)];
    }

    [Theory]
    [InlineData(1)]
    [InlineData(32_600)]
    [InlineData(32_800)]
    [InlineData(1_000_003)]
    public async Task Appended_block_of_any_size_is_read_back(int length)
    {
        byte[] wire = new byte[length];
        new Random(length).NextBytes(wire);
        StoredBlock block = Chain.Block(ulong.MaxValue >> 1) with { Wire = wire, Timestamp = ulong.MaxValue };
        await Store.AppendAsync([new AppendItem(block, TrustRank.Signed)], Token);
        Assert.True(TestChain.Same(block, await Store.GetAsync(block.Number, TrustRank.None, Token)));
    }

    [Fact]
    public async Task Empty_append_returns_no_results() => Assert.Empty(await Store.AppendAsync([], Token));

    [Fact]
    public async Task Append_with_a_canceled_token_stores_nothing()
    {
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            async () => await Store.AppendAsync(Chain.Items(1, 3), new CancellationToken(canceled: true)));
        Assert.Equal(0, await Store.CountAsync(Token));
    }

    [Fact]
    public async Task Append_repeated_inserts_once_and_keeps_the_higher_rank()
    {
        await Store.AppendAsync([Chain.Item(7, TrustRank.Signed)], Token);
        IReadOnlyList<AppendResult> again =
            await Store.AppendAsync([Chain.Item(7, TrustRank.Safe), Chain.Item(7, TrustRank.Caller)], Token);
        Assert.All(again, r => Assert.Equal(new AppendResult(Chain.Block(7).Id, Inserted: false, null, null), r));
        Assert.Equal(TrustRank.Safe, (await Store.GetCanonicalAsync(7, Token))?.Rank);
        Assert.Equal(1, await Store.CountAsync(Token));
    }

    [Fact]
    public async Task Block_listed_twice_in_one_append_is_inserted_once()
    {
        IReadOnlyList<AppendResult> results = await Store.AppendAsync([Chain.Item(7), Chain.Item(7)], Token);
        Assert.Equal([true, false], results.Select(r => r.Inserted));
        Assert.Equal(1, await Store.CountAsync(Token));
    }

    [Fact]
    public async Task Append_repeated_with_a_signature_adds_it_and_never_replaces_one()
    {
        StoredBlock unsigned = Chain.Block(7), signed = unsigned with { Signature = Bytes(65, 1) };
        await Store.AppendAsync([new AppendItem(unsigned, TrustRank.Signed)], Token);
        await Store.AppendAsync([new AppendItem(signed, TrustRank.Signed)], Token);
        await Store.AppendAsync([new AppendItem(unsigned with { Signature = Bytes(65, 2) }, TrustRank.Signed)], Token);
        await Store.AppendAsync([new AppendItem(unsigned, TrustRank.Signed)], Token);
        Assert.True(TestChain.Same(signed, await Store.GetAsync(7, TrustRank.None, Token)));
    }

    [Theory]
    [InlineData(TrustRank.Signed, TrustRank.Signed)]
    [InlineData(TrustRank.Safe, TrustRank.Configured)]
    [InlineData(TrustRank.Finalized, TrustRank.Finalized)]
    public async Task Competing_block_without_a_higher_rank_is_stored_as_non_canonical_with_a_conflict(
        TrustRank first, TrustRank second)
    {
        await Store.AppendAsync([Chain.Item(7, first)], Token);
        AppendItem other = Fork.Item(7, second);
        Assert.Equal(
            new AppendResult(other.Block.Id, Inserted: true, Conflict: Chain.Hash(7), Replaced: null),
            Assert.Single(await Store.AppendAsync([other], Token)));
        Assert.Equal(
            new AppendResult(other.Block.Id, Inserted: false, Conflict: Chain.Hash(7), Replaced: null),
            Assert.Single(await Store.AppendAsync([other], Token)));
        Assert.Equal(new CanonicalEntry(7, Chain.Hash(7), first), await Store.GetCanonicalAsync(7, Token));
        Assert.True(TestChain.Same(Chain.Block(7), await Store.GetAsync(7, TrustRank.None, Token)));
        Assert.True(TestChain.Same(other.Block, await Store.GetAsync(Fork.Hash(7), Token)));
        Assert.Equal(2, await Store.CountAsync(Token));
    }

    [Fact]
    public async Task Append_replaces_a_block_that_has_only_caller_rank()
    {
        await Store.AppendAsync([Chain.Item(7, TrustRank.Caller)], Token);
        Assert.Equal(
            new AppendResult(Fork.Block(7).Id, Inserted: true, Conflict: null, Replaced: Chain.Hash(7)),
            Assert.Single(await Store.AppendAsync([Fork.Item(7, TrustRank.Signed)], Token)));
        Assert.True(TestChain.Same(Fork.Block(7), await Store.GetAsync(7, TrustRank.None, Token)));
        Assert.True(TestChain.Same(Chain.Block(7), await Store.GetAsync(Chain.Hash(7), Token)));
        Assert.Equal(2, await Store.CountAsync(Token));
    }

    [Fact]
    public async Task Stored_branch_can_become_canonical_and_be_switched_back()
    {
        TestChain fork = new(2, trunk: 1, splitAt: 7);
        await Store.AppendAsync(Chain.Items(5, 9, TrustRank.Signed), Token);
        await Store.AppendAsync(fork.Items(7, 9, TrustRank.Signed), Token);
        Assert.Equal(Chain.Hash(7), (await Store.GetCanonicalAsync(7, Token))?.Hash);

        Assert.True(await Store.SetCanonicalAsync([.. fork.Items(7, 9).Select(i => i.Block.Id)], TrustRank.Signed, Token));
        for (ulong number = 7; number <= 9; number++)
        {
            Assert.Equal(
                new CanonicalEntry(number, fork.Hash(number), TrustRank.Signed), await Store.GetCanonicalAsync(number, Token));
            Assert.True(TestChain.Same(fork.Block(number), await Store.GetAsync(number, TrustRank.None, Token)));
            Assert.True(TestChain.Same(Chain.Block(number), await Store.GetAsync(Chain.Hash(number), Token)));
        }

        Assert.Equal(fork.Hash(9), Assert.Single(await Runs(Everything, TrustRank.Signed)).LastHash);
        Assert.True(await Store.SetCanonicalAsync([.. Chain.Items(7, 9).Select(i => i.Block.Id)], TrustRank.Signed, Token));
        Assert.Equal(Chain.Hash(9), Assert.Single(await Runs(Everything, TrustRank.Signed)).LastHash);
        Assert.Equal(8, await Store.CountAsync(Token));
    }

    [Theory]
    [InlineData(TrustRank.Configured, TrustRank.Signed, true)]
    [InlineData(TrustRank.Finalized, TrustRank.Finalized, true)]
    [InlineData(TrustRank.Signed, TrustRank.Signed, false)]
    public async Task Reorg_is_rejected_if_a_higher_rank_conflicts_or_a_block_is_missing(
        TrustRank stands, TrustRank rank, bool isStored)
    {
        await Store.AppendAsync([Chain.Item(7, TrustRank.Signed), Chain.Item(8, stands), Fork.Item(7, TrustRank.Signed)], Token);
        if (isStored) await Store.AppendAsync([Fork.Item(8, TrustRank.Signed)], Token);
        Assert.False(await Store.SetCanonicalAsync([Fork.Block(7).Id, Fork.Block(8).Id], rank, Token));
        Assert.Equal(
            (Chain.Hash(7), Chain.Hash(8)), (
                (await Store.GetCanonicalAsync(7, Token))?.Hash, (await Store.GetCanonicalAsync(8, Token))?.Hash));
    }

    [Fact]
    public async Task Append_of_random_items_agrees_with_a_model()
    {
        Random random = new(42);
        TestChain[] chains = [Chain, new(2, trunk: 1, splitAt: 8), new(3, trunk: 1, splitAt: 14)];
        TrustRank[] ranks = [TrustRank.Caller, TrustRank.Signed, TrustRank.Configured, TrustRank.Safe, TrustRank.Finalized];
        Dictionary<ulong, CanonicalRow> canonical = [];
        HashSet<Hash32> stored = [];
        for (int group = 0; group < 60; group++)
        {
            List<AppendItem> items = [];
            for (int i = random.Next(1, 12); i > 0; i--)
            {
                items.Add(chains[random.Next(3)].Item((ulong)random.Next(20), ranks[random.Next(ranks.Length)]));
            }

            IReadOnlyList<AppendResult> results = await Store.AppendAsync(items, Token);
            foreach ((AppendItem item, AppendResult result) in items.Zip(results).OrderBy(static i => i.First.Block.Number))
            {
                (StoredBlock block, TrustRank rank) = item;
                Placement put = CanonicalAppendRules.Place(
                    block.Hash, block.ParentHash, rank, At(block.Number), At(block.Number - 1), At(block.Number + 1));
                if (put.IsCanonical) canonical[block.Number] = new CanonicalRow(block.Hash, block.ParentHash, put.Rank);
                Assert.Equal(new AppendResult(block.Id, stored.Add(block.Hash), put.Conflict, put.Replaced), result);
            }
        }

        CanonicalRow? At(ulong number) => canonical.TryGetValue(number, out CanonicalRow row) ? row : null;
        Assert.Equal(stored.Count, await Store.CountAsync(Token));
        for (ulong number = 0; number < 20; number++)
        {
            CanonicalEntry? entry = await Store.GetCanonicalAsync(number, Token);
            CanonicalEntry? expected = At(number) is { } e ? new CanonicalEntry(number, e.Hash, e.Rank) : null;
            Assert.Equal(expected, entry);
            foreach (TestChain chain in chains)
            {
                StoredBlock? block = await Store.GetAsync(chain.Hash(number), Token);
                if (stored.Contains(chain.Hash(number))) Assert.True(TestChain.Same(chain.Block(number), block));
                else Assert.Null(block);
            }
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Append_that_is_malformed_throws_and_stores_nothing(int fault)
    {
        StoredBlock block = Chain.Block(8);
        AppendItem bad = fault switch
        {
            0 => new AppendItem(block, TrustRank.None),
            1 => new AppendItem(block with { Wire = default }, TrustRank.Signed),
            _ => new AppendItem(block with { Signature = new byte[64] }, TrustRank.Signed),
        };
        await Assert.ThrowsAnyAsync<ArgumentException>(async () => await Store.AppendAsync([Chain.Item(7), bad], Token));
        Assert.Equal(0, await Store.CountAsync(Token));
    }

    [Fact]
    public async Task Read_ends_at_the_first_gap()
    {
        await Store.AppendAsync([.. Chain.Items(10, 14), .. Chain.Items(16, 20)], Token);
        Assert.Equal([10ul, 11, 12, 13, 14], await ReadNumbers(new BlockRange(10, 20), 100, long.MaxValue));
        Assert.Equal([12ul, 13], await ReadNumbers(new BlockRange(12, 13), 100, long.MaxValue));
        Assert.Equal([16ul, 17, 18, 19, 20], await ReadNumbers(new BlockRange(16, ulong.MaxValue), 100, long.MaxValue));
        Assert.Empty(await ReadNumbers(new BlockRange(15, 20), 100, long.MaxValue));
        Assert.Empty(await ReadNumbers(new BlockRange(ulong.MaxValue - 1, ulong.MaxValue), 100, long.MaxValue));
    }

    [Fact]
    public async Task Read_respects_its_limits_and_returns_at_least_one_block()
    {
        await Store.AppendAsync(Chain.Items(10, 20), Token);
        long three = Enumerable.Range(10, 3).Sum(n => (long)Chain.Block((ulong)n).Wire.Length);
        Assert.Equal([10ul, 11, 12, 13], await ReadNumbers(new BlockRange(10, 20), 4, long.MaxValue));
        Assert.Equal([10ul, 11, 12], await ReadNumbers(new BlockRange(10, 20), 100, three));
        Assert.Equal([10ul, 11], await ReadNumbers(new BlockRange(10, 20), 100, three - 1));
        Assert.Equal([10ul], await ReadNumbers(new BlockRange(10, 20), 100, 0));
    }

    [Fact]
    public async Task Range_read_returns_the_canonical_blocks_and_not_the_replaced_ones()
    {
        await Store.AppendAsync([.. Fork.Items(10, 12, TrustRank.Caller), .. Chain.Items(10, 12)], Token);
        IReadOnlyList<StoredBlock> blocks = await Store.ReadAsync(
            new BlockRange(10, 12), TrustRank.None, 10, long.MaxValue, Token);
        Assert.Equal(3, blocks.Count);
        Assert.All(blocks, b => Assert.True(TestChain.Same(Chain.Block(b.Number), b)));
    }

    [Fact]
    public async Task Contiguous_runs_are_split_at_gaps_and_clipped_to_the_range()
    {
        // Appended in neither ascending nor descending order.
        await Store.AppendAsync(
            [.. Chain.Items(30, 34), .. Chain.Items(10, 12).Reverse(), .. Chain.Items(13, 15), Chain.Item(20)], Token);
        Assert.Equal([Linked(10, 15), Linked(20, 20), Linked(30, 34)], await Runs(Everything));
        Assert.Equal([Linked(11, 14)], await Runs(new BlockRange(11, 14)));
        Assert.Equal([Linked(14, 15), Linked(20, 20), Linked(30, 31)], await Runs(new BlockRange(14, 31)));
        Assert.Empty(await Runs(new BlockRange(16, 19)));
        Assert.Empty(await Runs(new BlockRange(ulong.MaxValue, ulong.MaxValue)));
    }

    [Fact]
    public async Task Contiguous_runs_are_split_at_a_broken_hash_link()
    {
        // These do not link, so they are unconfirmed.
        await Store.AppendAsync([.. Chain.Items(10, 12), .. Fork.Items(13, 15)], Token);
        Assert.Equal(
            [Linked(10, 12), new BlockRun(new BlockRange(13, 15), Fork.Hash(15), Fork.Hash(12))], await Runs(Everything));
    }

    [Fact]
    public async Task Contiguous_runs_exclude_blocks_below_the_rank()
    {
        await Store.AppendAsync(
            [.. Chain.Items(10, 12, TrustRank.Safe), .. Chain.Items(13, 14, TrustRank.Caller), .. Chain.Items(15, 16)], Token);
        Assert.Equal([Linked(10, 16)], await Runs(Everything, TrustRank.Caller));
        Assert.Equal([Linked(10, 12), Linked(15, 16)], await Runs(Everything, TrustRank.Signed));
        Assert.Equal([Linked(10, 12)], await Runs(Everything, TrustRank.Safe));
        Assert.Empty(await Runs(Everything, TrustRank.Finalized));
    }

    [Fact]
    public async Task RaiseRank_follows_parent_links_down_to_the_requested_height()
    {
        await Store.AppendAsync([.. Chain.Items(10, 20, TrustRank.Caller), Chain.Item(14, TrustRank.Finalized)], Token);
        await Store.RaiseRankAsync(new Anchor(18, Chain.Hash(18), TrustRank.Safe), 12, Token);
        Assert.Equal([Linked(12, 18)], await Runs(Everything, TrustRank.Safe));
        Assert.Equal(TrustRank.Finalized, (await Store.GetCanonicalAsync(14, Token))?.Rank);
        Assert.Equal(TrustRank.Caller, (await Store.GetCanonicalAsync(11, Token))?.Rank);
        Assert.Equal(TrustRank.Caller, (await Store.GetCanonicalAsync(19, Token))?.Rank);
    }

    [Fact]
    public async Task RaiseRank_stops_at_a_gap_and_skips_a_run_that_does_not_link_to_the_block_below()
    {
        await Store.AppendAsync([.. Fork.Items(10, 12), .. Chain.Items(13, 15), .. Chain.Items(17, 18)], Token);
        await Store.RaiseRankAsync(new Anchor(15, Chain.Hash(15), TrustRank.Safe), 0, Token);
        await Store.RaiseRankAsync(new Anchor(18, Chain.Hash(18), TrustRank.Safe), 0, Token);
        Assert.Equal([Linked(17, 18)], await Runs(Everything, TrustRank.Safe));   // 13 to 15 do not link to the visible chain
        await Store.LowerRankAsync(new BlockRange(12, 12), TrustRank.None, Token);
        await Store.RaiseRankAsync(new Anchor(15, Chain.Hash(15), TrustRank.Safe), 0, Token);
        Assert.Equal([Linked(13, 15), Linked(17, 18)], await Runs(Everything, TrustRank.Safe));
    }

    [Fact]
    public async Task RaiseRank_of_an_anchor_that_is_absent_or_not_canonical_changes_nothing()
    {
        await Store.AppendAsync([.. Chain.Items(10, 12), Fork.Item(12, TrustRank.Signed)], Token);
        await Store.RaiseRankAsync(new Anchor(12, Fork.Hash(12), TrustRank.Safe), 0, Token);
        await Store.RaiseRankAsync(new Anchor(13, Chain.Hash(13), TrustRank.Safe), 0, Token);
        await Store.RaiseRankAsync(new Anchor(12, Chain.Hash(12), TrustRank.Safe), 13, Token);
        await Store.RaiseRankAsync(new Anchor(ulong.MaxValue, Chain.Hash(12), TrustRank.Safe), 0, Token);
        await Store.RaiseRankAsync(new Anchor(12, Chain.Hash(12), TrustRank.Caller), 0, Token);
        Assert.Equal([Linked(10, 12)], await Runs(Everything, TrustRank.Configured));
        Assert.Empty(await Runs(Everything, TrustRank.Safe));
    }

    [Fact]
    public async Task LowerRank_lowers_higher_ranks_except_finalized_and_caller_blocks()
    {
        await Store.AppendAsync(
            [
                Chain.Item(10, TrustRank.Safe), Chain.Item(11, TrustRank.Finalized), Chain.Item(12, TrustRank.Safe),
                Chain.Item(13, TrustRank.Configured), Chain.Item(14, TrustRank.Signed), Chain.Item(15, TrustRank.Caller),
            ], Token);
        await Store.LowerRankAsync(new BlockRange(11, ulong.MaxValue), TrustRank.Signed, Token);
        Assert.Equal(
            [TrustRank.Safe, TrustRank.Finalized, TrustRank.Signed, TrustRank.Signed, TrustRank.Signed, TrustRank.Caller],
            await Ranks(10, 15));
        await Store.LowerRankAsync(new BlockRange(11, ulong.MaxValue), TrustRank.None, Token);
        Assert.Equal(
            [TrustRank.Safe, TrustRank.Finalized, TrustRank.None, TrustRank.None, TrustRank.None, TrustRank.Caller],
            await Ranks(10, 15));
        await Store.LowerRankAsync(new BlockRange(ulong.MaxValue, ulong.MaxValue), TrustRank.None, Token);
        await Store.LowerRankAsync(new BlockRange(9, 10), TrustRank.Signed, Token);
        Assert.Equal(TrustRank.Signed, (await Store.GetCanonicalAsync(10, Token))?.Rank);
    }

    [Fact]
    public async Task Blocks_lowered_to_rank_none_are_restored_only_by_SetCanonical_not_append_or_RaiseRank()
    {
        await Store.AppendAsync(Chain.Items(10, 14, TrustRank.Signed), Token);
        await Store.LowerRankAsync(new BlockRange(12, ulong.MaxValue), TrustRank.None, Token);
        Assert.Equal([Linked(10, 11)], await Runs(Everything, TrustRank.Caller));
        Assert.Equal(Chain.Block(11).Id, await Store.GetHeadAsync(TrustRank.Caller, Token));

        // A writer that appends them again, or trusts a descendant, may not know of the rejection yet.
        AppendResult late = Assert.Single(await Store.AppendAsync([Chain.Item(12, TrustRank.Configured)], Token));
        Assert.Equal(new AppendResult(Chain.Block(12).Id, Inserted: false, Conflict: Chain.Hash(12), Replaced: null), late);
        await Store.AppendAsync([Chain.Item(15, TrustRank.Signed)], Token);
        await Store.RaiseRankAsync(new Anchor(15, Chain.Hash(15), TrustRank.Safe), 10, Token);
        await Store.RaiseRankAsync(new Anchor(13, Chain.Hash(13), TrustRank.Safe), 10, Token);
        Assert.Equal([TrustRank.None, TrustRank.None, TrustRank.None, TrustRank.Doubted], await Ranks(12, 15));

        // Other blocks become canonical at their heights, and then the original blocks are restored.
        TestChain fork = new(2, trunk: 1, splitAt: 12);
        await Store.AppendAsync([fork.Item(12, TrustRank.Signed), fork.Item(13, TrustRank.Caller)], Token);
        Assert.Equal(fork.Hash(12), (await Store.GetAsync(12, TrustRank.Signed, Token))?.Hash);
        Assert.True(await Store.SetCanonicalAsync([.. Chain.Items(12, 14).Select(i => i.Block.Id)], TrustRank.Signed, Token));
        Assert.Equal([Linked(10, 15)], await Runs(Everything, TrustRank.Signed));
    }

    [Fact]
    public async Task LowerRank_lowers_every_block_of_a_range_larger_than_one_batch()
    {
        TestChain chain = new(9);
        for (ulong n = 0; n < 2_500; n += 500)
        {
            AppendItem[] items = chain.Items(n, n + 499, TrustRank.Safe);
            await Store.AppendAsync([.. items.Select(i => i with { Block = i.Block with { Wire = new byte[] { 1 } } })], Token);
        }

        await Store.LowerRankAsync(new BlockRange(100, ulong.MaxValue), TrustRank.Signed, Token);
        Assert.Equal(new BlockRange(0, 99), Assert.Single(await Runs(Everything, TrustRank.Safe)).Range);
        Assert.Equal(new BlockRange(0, 2_499), Assert.Single(await Runs(Everything, TrustRank.Signed)).Range);
    }

    private async Task<TrustRank[]> Ranks(ulong first, ulong last)
    {
        List<TrustRank> ranks = [];
        for (ulong n = first; n <= last; n++) ranks.Add((await Store.GetCanonicalAsync(n, Token))!.Value.Rank);
        return [.. ranks];
    }

    [Theory]
    [InlineData(0ul)]
    [InlineData(1ul)]
    [InlineData(1023ul)]
    [InlineData(1024ul)]
    public async Task RaiseRank_and_prune_cover_a_range_larger_than_one_batch(ulong first)
    {
        const ulong last = 2_500;   // more than two pages of either
        TestChain chain = new(9);
        for (ulong n = 0; n <= last; n += 500)
        {
            ulong end = Math.Min(n + 499, last);
            AppendItem[] items = chain.Items(n, end, TrustRank.Caller);
            await Store.AppendAsync([.. items.Select(i => i with { Block = i.Block with { Wire = new byte[] { 1 } } })], Token);
        }
        await Store.RaiseRankAsync(new Anchor(last, chain.Hash(last), TrustRank.Signed), first, Token);
        Assert.Equal(new BlockRange(first, last), Assert.Single(await Runs(Everything, TrustRank.Signed)).Range);

        Assert.Equal((long)last - 100, await Store.PruneBelowAsync(last - 100, Token));
        Assert.Equal(new BlockRange(last - 100, last), Assert.Single(await Runs(Everything)).Range);
    }

    [Fact]
    public async Task Prune_deletes_blocks_below_the_height_canonical_or_not()
    {
        await Store.AppendAsync(
            [.. Chain.Items(10, 20), Fork.Item(11, TrustRank.Caller), Fork.Item(15, TrustRank.Caller)], Token);
        Assert.Equal(6, await Store.PruneBelowAsync(15, Token));
        Assert.Equal(7, await Store.CountAsync(Token));
        Assert.Null(await Store.GetAsync(14, TrustRank.None, Token));
        Assert.Null(await Store.GetAsync(Chain.Hash(14), Token));
        Assert.Null(await Store.GetAsync(Fork.Hash(11), Token));
        Assert.NotNull(await Store.GetAsync(Fork.Hash(15), Token));
        Assert.Equal([Linked(15, 20)], await Runs(Everything));

        Assert.Equal(0, await Store.PruneBelowAsync(15, Token));
        Assert.True(Assert.Single(await Store.AppendAsync([Chain.Item(14)], Token)).Inserted);
        Assert.Equal([Linked(14, 20)], await Runs(Everything));
    }

    [Fact]
    public async Task Pruned_blocks_can_be_stored_again()
    {
        for (int round = 0; round < 3; round++)
        {
            // In descending order, as in a backfill: the lowest heights come last.
            foreach (ulong first in (ulong[])[15, 10, 5])
            {
                Assert.All(await Store.AppendAsync(Chain.Items(first, first + 4), Token), r => Assert.True(r.Inserted));
            }
            Assert.Equal(round == 2 ? 15 : 10, await Store.PruneBelowAsync(round == 2 ? 20ul : 15, Token));
            Assert.Null(await Store.GetAsync(Chain.Hash(14), Token));
            Assert.Equal(round == 2, await Store.GetAsync(Chain.Hash(15), Token) is null);
            Assert.Equal(round == 2 ? 0 : 5, await Store.PruneBelowAsync(20, Token));
        }
    }

    [Fact]
    public async Task Concurrent_reader_never_sees_a_partially_applied_append()
    {
        const int groups = 40, size = 8;
        Task writing = Task.WhenAll(Enumerable.Range(0, groups).Select(async g =>
        {
            await Task.Yield();
            await Store.AppendAsync(Chain.Items((ulong)(g * size), (ulong)((g * size) + size - 1)), Token);
        }));
        do
        {
            foreach (BlockRun island in await Runs(Everything))
            {
                Assert.Equal(0ul, island.Range.First % size);
                Assert.Equal(size - 1ul, island.Range.Last % size);
            }
        }
        while (!writing.IsCompleted);
        await writing;
        Assert.Equal([Linked(0, (groups * size) - 1)], await Runs(Everything));
    }

    [Fact]
    public async Task Disposed_store_rejects_calls()
    {
        await Store.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await Store.AppendAsync([Chain.Item(1)], Token));
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await Store.GetAsync(1, TrustRank.None, Token));
    }

    protected static byte[] Bytes(int length, int seed)
    {
        byte[] bytes = new byte[length];
        new Random(seed).NextBytes(bytes);
        return bytes;
    }

    private BlockRun Linked(ulong first, ulong last) =>
        new(new BlockRange(first, last), Chain.Hash(last), first == 0 ? default : Chain.Hash(first - 1));

    private async Task<IReadOnlyList<BlockRun>> Runs(BlockRange range, TrustRank rankMin = TrustRank.None) =>
        await Store.GetRunsAsync(range, rankMin, Token);

    private async Task<IEnumerable<ulong>> ReadNumbers(BlockRange range, int countMax, long bytesMax) =>
        (await Store.ReadAsync(range, TrustRank.None, countMax, bytesMax, Token)).Select(b => b.Number);

    /// <summary>The queries of a head check, run against this store.</summary>
    [Fact]
    public async Task HeadStore_finds_ancestors_and_makes_blocks_canonical_unless_a_finalized_one_conflicts()
    {
        TestHeadStore heads = new(Store);
        await Store.AppendAsync(Chain.Items(1, 9, TrustRank.Signed), Token);
        Assert.Equal(new BlockRange(4, 9), Assert.Single(await heads.ReadRunsAsync(4)).Range);
        Assert.Equal(Chain.Block(2).Id, await heads.FindBelowAsync(Chain.Block(9).Id, 3, TrustRank.Signed));
        Assert.Null(await heads.FindBelowAsync(Fork.Block(9).Id, 3, TrustRank.None));
        Assert.Equal(Chain.Block(6).Id, (await heads.FindAsync(Chain.Block(7).Id))?.Parent);
        Assert.Null(await heads.FindAsync(Fork.Block(7).Id));

        await heads.LowerAsync(new BlockRange(8, ulong.MaxValue), TrustRank.None);
        Assert.Null(await heads.FindBelowAsync(Chain.Block(9).Id, 9, TrustRank.Signed));
        Assert.Equal(Chain.Block(2).Id, await heads.FindBelowAsync(Chain.Block(9).Id, 3, TrustRank.None));
        Assert.Null(await heads.MakeCanonicalAsync([Chain.Block(8).Id, Chain.Block(9).Id]));
        Assert.Equal(Chain.Block(2).Id, await heads.FindBelowAsync(Chain.Block(9).Id, 3, TrustRank.Signed));

        await Store.AppendAsync([new(Fork.Block(9), TrustRank.Signed)], Token);
        await heads.RaiseAsync(new Anchor(Chain.Block(9).Id, TrustRank.Finalized));
        Assert.Equal(TrustRank.Finalized, (await heads.MakeCanonicalAsync([Fork.Block(9).Id]))?.Rank);
    }

    private sealed class TestHeadStore(IBlockStore store) : HeadStore(store, Networks.OpMainnet)
    {
        private readonly IBlockStore _store = store;

        public override ValueTask LowerAsync(BlockRange heights, TrustRank most) => _store.LowerRankAsync(heights, most, Token);

        public override ValueTask RaiseAsync(Anchor anchor) => _store.RaiseRankAsync(anchor, 0, Token);
    }
}
