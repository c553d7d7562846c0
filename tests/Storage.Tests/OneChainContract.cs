using OpSync.Codec.Primitives;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests;

/// <summary>
/// Contract tests for adjacent blocks in every block store: readers always see a single linked chain, and every removal from it
/// is recorded.
/// </summary>
public abstract class OneChainContract : IAsyncLifetime
{
    private const ulong Split = 21;

    private static readonly BlockRange Everything = new(0, ulong.MaxValue);

    private readonly TestChain _old = new(1), _new = new(2, trunk: 1, splitAt: Split);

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
    public async Task Unlinked_block_and_its_descendants_are_unconfirmed()
    {
        await Store.AppendAsync(_old.Items(1, 40, TrustRank.Signed), Token);
        IReadOnlyList<AppendResult> results = await Store.AppendAsync(_new.Items(41, 43, TrustRank.Signed), Token);
        Assert.All(results, r => Assert.Equal(r.Block.Hash, r.Conflict));
        Assert.Equal(_old.Block(40).Id, await Store.GetHeadAsync(TrustRank.Signed, Token));
        Assert.Equal([(1, 40), (41, 43)], await RunsAsync(TrustRank.Doubted));
        Assert.Empty(await Store.ReadChangesAsync(0, Token));
    }

    [Fact]
    public async Task Branch_becomes_canonical_atomically_with_its_pending_descendants()
    {
        await Store.AppendAsync(_old.Items(1, 40, TrustRank.Signed), Token);
        await Store.AppendAsync(_new.Items(Split, 43, TrustRank.Signed), Token);
        Assert.True(await Store.SetCanonicalAsync(Ids(_new, Split, 40), TrustRank.Signed, Token));
        Assert.Equal([(1, 43)], await RunsAsync(TrustRank.Signed));
        Assert.Equal(_new.Block(43).Id, await Store.GetHeadAsync(TrustRank.Signed, Token));
        StoredReorg change = Assert.Single(await Store.ReadChangesAsync(0, Token));
        Assert.Equal(
            (Split, _old.Hash(Split - 1), _old.Block(40).Id, _new.Block(43).Id),
            (change.First, change.Parent, change.OldHead, change.NewHead));
        Assert.Empty(await Store.ReadChangesAsync(change.Sequence, Token));
    }

    [Fact]
    public async Task Reorg_to_a_shorter_branch_removes_the_old_branchs_descendants()
    {
        await Store.AppendAsync(_old.Items(1, 40, TrustRank.Signed), Token);
        await Store.AppendAsync(_new.Items(Split, 30, TrustRank.Safe), Token);
        Assert.True(await Store.SetCanonicalAsync(Ids(_new, Split, 30), TrustRank.Safe, Token));
        Assert.Equal([(1, 30)], await RunsAsync(TrustRank.Signed));
        StoredReorg change = Assert.Single(await Store.ReadChangesAsync(0, Token));
        Assert.Equal((Split, _old.Block(40).Id, _new.Block(30).Id), (change.First, change.OldHead, change.NewHead));

        // Its next blocks simply extend the chain, and the old branch can be restored.
        await Store.AppendAsync(_new.Items(31, 33, TrustRank.Signed), Token);
        Assert.Equal([(1, 33)], await RunsAsync(TrustRank.Signed));
        await Store.LowerRankAsync(Everything, TrustRank.Signed, Token);
        Assert.True(await Store.SetCanonicalAsync(Ids(_old, Split, 40), TrustRank.Signed, Token));
        Assert.Equal(_old.Block(40).Id, await Store.GetHeadAsync(TrustRank.Signed, Token));
        Assert.Equal(2, (await Store.ReadChangesAsync(0, Token)).Count);
    }

    [Fact]
    public async Task Reorg_to_a_branch_that_does_not_link_marks_only_the_block_below_it_unconfirmed()
    {
        await Store.AppendAsync(_old.Items(1, 40, TrustRank.Signed), Token);
        await Store.AppendAsync(_new.Items(30, 40, TrustRank.Configured), Token);
        Assert.True(await Store.SetCanonicalAsync(Ids(_new, 30, 40), TrustRank.Configured, Token));
        Assert.Equal([(1, 28), (30, 40)], await RunsAsync(TrustRank.Signed));
        Assert.Equal([(1, 29), (30, 40)], await RunsAsync(TrustRank.Doubted));
        Assert.Equal(29UL, Assert.Single(await Store.ReadChangesAsync(0, Token)).First);

        await Store.AppendAsync(_new.Items(Split, 29, TrustRank.Signed), Token);
        Assert.True(await Store.SetCanonicalAsync(Ids(_new, Split, 29), TrustRank.Signed, Token));
        Assert.Equal([(1, 40)], await RunsAsync(TrustRank.Signed));
    }

    [Theory]
    [InlineData(25UL, 25UL, false)]   // above what is to be replaced
    [InlineData(22UL, 40UL, false)]   // above the blocks that would be removed with it
    [InlineData(20UL, 40UL, true)]
    public async Task Reorg_changes_nothing_if_it_conflicts_with_a_higher_rank(ulong safe, ulong top, bool isDone)
    {
        await Store.AppendAsync(_old.Items(1, 40, TrustRank.Signed), Token);
        await Store.AppendAsync([_old.Item(safe, TrustRank.Safe)], Token);
        await Store.AppendAsync(_new.Items(Split, 40, TrustRank.Signed), Token);
        Assert.Equal(isDone, await Store.SetCanonicalAsync(Ids(_new, Split, top), TrustRank.Signed, Token));
        Assert.Equal([(1, 40)], await RunsAsync(TrustRank.Signed));
        Assert.Equal(isDone ? 1 : 0, (await Store.ReadChangesAsync(0, Token)).Count);
    }

    [Fact]
    public async Task Lowering_canonical_blocks_to_rank_none_is_recorded_as_one_reorg()
    {
        await Store.AppendAsync(_old.Items(1, 40, TrustRank.Signed), Token);
        await Store.LowerRankAsync(new BlockRange(30, ulong.MaxValue), TrustRank.None, Token);
        await Store.LowerRankAsync(new BlockRange(30, ulong.MaxValue), TrustRank.Caller, Token);
        StoredReorg change = Assert.Single(await Store.ReadChangesAsync(0, Token));
        Assert.Equal((30UL, _old.Block(40).Id, _old.Block(29).Id), (change.First, change.OldHead, change.NewHead));
    }

    [Fact]
    public async Task Only_the_most_recent_reorgs_are_retained()
    {
        await Store.AppendAsync([.. _old.Items(20, 22, TrustRank.Signed), .. _new.Items(Split, 22, TrustRank.Signed)], Token);
        for (int i = 0; i < StoredReorg.KeptMax + 5; i++)
            Assert.True(await Store.SetCanonicalAsync(Ids(i % 2 == 0 ? _new : _old, Split, 22), TrustRank.Signed, Token));
        IReadOnlyList<StoredReorg> kept = await Store.ReadChangesAsync(0, Token);
        Assert.Equal(StoredReorg.KeptMax, kept.Count);
        Assert.Equal(kept.OrderBy(static c => c.Sequence), kept);
        Assert.Equal(_new.Block(22).Id, kept[^1].NewHead);
    }

    /// <summary>
    /// For any writers in any order, no reader sees adjacent blocks that do not link, and a consumer of all changes can maintain
    /// a replica.
    /// </summary>
    [Long]
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Readers_always_see_a_single_chain_for_any_writes(int seed)
    {
        Random random = new(seed);
        TestChain[] chains = [_old, _new, new(3, trunk: 1, splitAt: 10)];
        TrustRank[] ranks = [TrustRank.Caller, TrustRank.Signed, TrustRank.Configured, TrustRank.Safe];
        TrustRank[] lowered = [TrustRank.None, TrustRank.Caller, TrustRank.Doubted, TrustRank.Signed];
        Dictionary<ulong, Hash32> copy = [];
        long seen = 0;
        for (int step = 0; step < 150; step++)
        {
            TestChain chain = chains[random.Next(3)];
            ulong first = (ulong)random.Next(40), last = first + (ulong)random.Next(12);
            TrustRank rank = ranks[random.Next(ranks.Length)];
            switch (random.Next(8))
            {
                case 0: await Store.RaiseRankAsync(new Anchor(last, chain.Hash(last), rank), first, Token); break;
                case 1:
                    await Store.LowerRankAsync(new BlockRange(first, last), lowered[random.Next(lowered.Length)], Token);
                    break;
                case 2 or 3: await Store.SetCanonicalAsync(Ids(chain, first, last), rank, Token); break;
                case 4 when random.Next(4) == 0:
                    await Store.PruneBelowAsync(first, Token);
                    foreach (ulong number in copy.Keys.Where(n => n < first).ToArray()) copy.Remove(number);
                    break;
                default: await Store.AppendAsync(chain.Items(first, last, rank), Token); break;
            }

            foreach (StoredReorg change in await Store.ReadChangesAsync(seen, Token))
            {
                foreach (ulong number in copy.Keys.Where(n => n >= change.First).ToArray()) copy.Remove(number);
                seen = change.Sequence;
            }

            Dictionary<ulong, Hash32> read = [];
            for (ulong n = 0; n < 60; n++)
            {
                if (await Store.GetAsync(n, TrustRank.Signed, Token) is not { } block) continue;
                if (read.TryGetValue(n - 1, out Hash32 below)) Assert.Equal(below, block.ParentHash);
                read[n] = block.Hash;
                if (copy.TryGetValue(n, out Hash32 reported)) Assert.Equal(reported, block.Hash);
                copy[n] = block.Hash;
            }
        }
    }

    private static BlockId[] Ids(TestChain chain, ulong first, ulong last) =>
        [.. chain.Items(first, last).Select(static i => i.Block.Id)];

    private async Task<IEnumerable<(int, int)>> RunsAsync(TrustRank rankMin) =>
        (await Store.GetRunsAsync(Everything, rankMin, Token)).Select(static i => ((int)i.Range.First, (int)i.Range.Last));
}
