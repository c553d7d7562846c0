using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Bulk;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Modules.State.Receipts;
using OpSync.Silo.Chains;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.State.Receipts;

/// <summary>Receipts are fetched once and then served from the store.</summary>
public sealed class ReceiptProviderTests : IAsyncDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("opsync-receipts-").FullName;
    private readonly DataDirectory _directory;
    private readonly List<ulong[]> _asked = [];
    private readonly HashSet<ulong> _lacking = [];
    private Task _answer = Task.CompletedTask;
    private int _slowSearches;

    public ReceiptProviderTests()
    {
        ChainSpec spec = TestChain.Right.Spec;
        _directory = DataDirectory.OpenWriter(_path, new ChainIdentity(spec.ChainId, spec.Genesis.Hash));
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _directory.DisposeAsync();
        Directory.Delete(_path, recursive: true);
    }

    [Fact]
    public async Task Receipts_are_requested_once_across_concurrent_readers_and_restarts()
    {
        await StoreAsync(TestChain.Right, 1, 5);
        TaskCompletionSource answer = new();
        _answer = answer.Task;
        ReceiptProvider desk = Open(RetentionPolicy.Day);
        Task<ReceiptsPage>[] reading = [.. Enumerable.Range(0, 3).Select(i => ReadAsync(desk, 3, (ulong)(4 + (i % 2))))];
        answer.SetResult();
        foreach (ReceiptsPage page in await Task.WhenAll(reading)) Assert.All(page.Lists, Assert.NotNull);
        Assert.Equal((ulong[])[3, 4, 5], _asked.SelectMany(static a => a).Order());
        BlockId[] blocks = [.. Enumerable.Range(3, 3).Select(static n => TestChain.Right.IdAt((ulong)n))];
        await TestTime.UntilAsync(
            async () => await _directory.Blocks.Receipts.ReadAsync(blocks, long.MaxValue, Token), static l => !l.Contains(null));

        ReceiptProvider next = Open(RetentionPolicy.Day);
        Assert.Equal([ListOf(3), ListOf(4), ListOf(5)], (await ReadAsync(next, 3, 4, 5)).Lists);
        Assert.Equal(3, _asked.Sum(static a => a.Length));
        Assert.Equal(TestChain.Right.HashAt(4), await next.LocateAsync(TestChain.Id, TransactionOf(4)));
        Assert.Null(await next.LocateAsync(TestChain.Id, TransactionOf(2)));   // its receipts were never requested
    }

    [Fact]
    public async Task Unavailable_receipts_are_retried_and_none_are_stored_when_retention_is_off()
    {
        await StoreAsync(TestChain.Right, 1, 5);
        ReceiptProvider desk = Open(RetentionPolicy.Nothing);
        _lacking.Add(4);
        ReceiptsPage page = await ReadAsync(desk, 3, 4);
        Assert.Equal([ListOf(3), null], page.Lists);
        Assert.Equal("no source", page.Problem);
        _lacking.Clear();
        Assert.Equal([ListOf(3), ListOf(4)], (await ReadAsync(desk, 3, 4)).Lists);
        Assert.Equal([[3, 4], [4]], _asked);
        Assert.Equal(0, await _directory.Blocks.Receipts.SizeFromAsync(0, Token));
    }

    [Fact]
    public async Task Old_receipts_are_served_but_only_new_ones_are_stored_while_disk_space_is_reserved_for_the_tip()
    {
        await StoreAsync(TestChain.Right, 1, 100);
        IBlockStore store = StubProxy.Over<IBlockStore>(
            _directory.Blocks,
            static (call, _) => call.Name == nameof(IBlockStore.CheckCallerSpaceAsync) ? new ValueTask<string?>("Low.") : null);
        ReceiptProvider provider = Open(RetentionPolicy.Day, store);

        Assert.Equal([ListOf(3)], (await ReadAsync(provider, 3)).Lists);
        Assert.Equal([ListOf(100)], (await ReadAsync(provider, 100)).Lists);

        BlockId[] blocks = [TestChain.Right.IdAt(3), TestChain.Right.IdAt(100)];
        IReadOnlyList<byte[]?> stored = await TestTime.UntilAsync(
            async () => await _directory.Blocks.Receipts.ReadAsync(blocks, long.MaxValue, Token), static l => l[1] is not null);
        Assert.Null(stored[0]);
    }

    [Fact]
    public async Task Old_receipts_are_served_but_not_stored_beyond_their_part_of_the_caller_quota()
    {
        await StoreAsync(TestChain.Right, 1, 5);
        IBlockStore store = StubProxy.Over<IBlockStore>(_directory.Blocks, static (call, _) =>
            call.Name == nameof(IBlockStore.GetHeadAsync) ? new ValueTask<BlockId?>(new BlockId(1_000_000, default)) : null);
        ReceiptProvider limited = Open(RetentionPolicy.Day, store, callerQuota: 10);

        await ReadAsync(limited, 3);
        await TestTime.UntilAsync(() => IsStoredAsync(3), static isStored => isStored);
        Assert.Equal([ListOf(4)], (await ReadAsync(limited, 4)).Lists);

        await ReadAsync(Open(RetentionPolicy.Day, store), 5);
        await TestTime.UntilAsync(() => IsStoredAsync(5), static isStored => isStored);
        Assert.False(await IsStoredAsync(4));

        async Task<bool> IsStoredAsync(ulong number) =>
            await _directory.Blocks.Receipts.ReadAsync([TestChain.Right.IdAt(number)], long.MaxValue, Token) is [not null];
    }

    [Fact]
    public async Task Prefetch_continues_past_blocks_with_unavailable_receipts_and_retries_only_those()
    {
        await StoreAsync(TestChain.Right, 200, 310);
        ReceiptProvider desk = Open(RetentionPolicy.Day);
        ReceiptPrefetcher follower = new(_directory.Blocks, places => desk.ReadAsync(TestChain.Id, places, SearchAsync));
        _lacking.UnionWith([210, 231]);
        Assert.False(await follower.PrefetchAsync(TestChain.Right.IdAt(310)));
        Assert.Equal(Enumerable.Range(200, 111).Select(static n => (ulong)n), _asked.SelectMany(static a => a).Order());
        Assert.False(await follower.PrefetchAsync(TestChain.Right.IdAt(310)));
        Assert.Equal([210, 231], _asked[^1]);
    }

    [Fact]
    public async Task Prefetch_retries_missing_receipts_and_fetches_those_of_the_new_branch_after_a_reorg()
    {
        await StoreAsync(TestChain.Right, 290, 310);
        ReceiptProvider desk = Open(RetentionPolicy.Day);
        ReceiptPrefetcher follower = new(_directory.Blocks, places => desk.ReadAsync(TestChain.Id, places, SearchAsync));
        _lacking.UnionWith([309, 310]);
        Assert.False(await follower.PrefetchAsync(TestChain.Right.IdAt(310)));
        _lacking.Clear();
        Assert.True(await follower.PrefetchAsync(TestChain.Right.IdAt(310)));
        Assert.Equal([309, 310], _asked[^1]);
        Assert.True(await follower.PrefetchAsync(TestChain.Right.IdAt(310)));
        Assert.Equal(3, _asked.Count);   // old blocks, new blocks, and the retry

        await StoreAsync(TestChain.Fork, 300, 312, TrustRank.Caller);
        BlockId[] taken = [.. Enumerable.Range(300, 13).Select(static n => TestChain.Fork.IdAt((ulong)n))];
        Assert.True(await _directory.Blocks.SetCanonicalAsync(taken, TrustRank.Configured, Token));
        Assert.True(await follower.PrefetchAsync(taken[^1]));
        Assert.Equal(Enumerable.Range(300, 13).Select(static n => (ulong)n), _asked[^1]);
    }

    [Fact]
    public async Task Streams_with_unaligned_pages_request_each_block_once_although_no_receipts_are_stored()
    {
        TaskCompletionSource answer = new();
        _answer = answer.Task;
        ReceiptProvider provider = Open(RetentionPolicy.Nothing);
        Task[] streams = [.. Enumerable.Range(0, 10).Select(StreamAsync)];
        answer.SetResult();
        await Task.WhenAll(streams);
        Assert.Equal(Heights(1, 600), _asked.SelectMany(static a => a).Order());

        async Task StreamAsync(int index)
        {
            foreach (ulong[] numbers in Heights(1, 600).Chunk(128 - (11 * index)))
                Assert.Equal(numbers.Select(ListOf), (await ReadForStreamAsync(provider, $"token-{index}", numbers)).Lists);
        }
    }

    [Fact]
    public async Task Tip_is_served_while_a_streams_backlog_waits_for_a_slow_source()
    {
        await StoreAsync(TestChain.Right, 690, 700);
        TaskCompletionSource slow = new();
        ReceiptProvider provider = Open(RetentionPolicy.Nothing);
        Task<ReceiptsPage>[] backlog =
        [
            .. Heights(1, 20).Select(
                n => provider.ReadAsync(TestChain.Id, RefsOf([n, 700]), SearchSlowlyAsync, new([], $"token-{n}", true))),
        ];
        await TestTime.UntilAsync(() => Task.FromResult(Volatile.Read(ref _slowSearches)), static count => count == 20);

        Assert.Equal([ListOf(699), ListOf(700)], (await ReadAsync(provider, 699, 700).WaitAsync(TestTime.Max, Token)).Lists);

        slow.SetResult();
        await Task.WhenAll(backlog);

        async Task<ReceiptsPage> SearchSlowlyAsync(WantedReceipts download)
        {
            if (download.Blocks[0].Block.Number == 700) return await SearchAsync(download);
            Interlocked.Increment(ref _slowSearches);
            await slow.Task;
            return await SearchAsync(download);
        }
    }

    [Fact]
    public async Task Stream_reads_blocks_of_a_callers_rank_and_stores_only_the_receipts_that_the_retention_covers()
    {
        await StoreAsync(TestChain.Right, 1, 200, TrustRank.Caller);
        ValueTask<BlockId?> head = new(new BlockId(10_099, default));
        IBlockStore store = StubProxy.Over<IBlockStore>(
            _directory.Blocks, (call, _) => call.Name == nameof(IBlockStore.GetHeadAsync) ? head : null);
        ReceiptProvider provider = Open(new RetentionPolicy(RetentionUnit.Blocks, 10_000), store);

        Assert.Equal([ListOf(99), ListOf(100)], (await ReadForStreamAsync(provider, "indexer", [99, 100])).Lists);

        BlockId[] blocks = [TestChain.Right.IdAt(99), TestChain.Right.IdAt(100)];
        IReadOnlyList<byte[]?> stored = await TestTime.UntilAsync(
            async () => await _directory.Blocks.Receipts.ReadAsync(blocks, long.MaxValue, Token), static l => l[1] is not null);
        Assert.Null(stored[0]);
        Assert.Equal(TrustRank.Caller, (await _directory.Blocks.GetCanonicalAsync(100, Token))?.Rank);
    }

    [Fact]
    public async Task Denial_of_another_readers_block_is_not_a_denial_of_the_later_blocks_in_its_download()
    {
        TaskCompletionSource<ReceiptsPage> answer = new();

        // The receipt store has no file yet, and the head is stubbed, so each read joins or starts its download synchronously.
        ReceiptProvider provider = Open(RetentionPolicy.Day, StubProxy.Over<IBlockStore>(
            _directory.Blocks,
            static (call, _) => call.Name == nameof(IBlockStore.GetHeadAsync) ? new ValueTask<BlockId?>((BlockId?)null) : null));
        Task<ReceiptsPage> owner = provider.ReadAsync(TestChain.Id, RefsOf([3, 4]), _ => answer.Task);
        Task<ReceiptsPage> joiner = provider.ReadAsync(TestChain.Id, RefsOf([4]), _ => answer.Task);
        answer.SetResult(new ReceiptsPage([null, null], "denied", ReceiptsFault.Denied));

        Assert.Equal((ReceiptsFault.Denied, ReceiptsFault.Unavailable), ((await owner).Fault, (await joiner).Fault));
    }

    [Fact]
    public async Task Page_of_downloaded_lists_is_limited_in_size_and_reports_no_fault_for_the_rest()
    {
        byte[] large = new byte[5 << 20];
        ReceiptsPage downloaded = new([large, large, null], "down", ReceiptsFault.Unavailable);
        ReceiptsPage page =
            await Open(RetentionPolicy.Nothing).ReadAsync(TestChain.Id, RefsOf([1, 2, 3]), _ => Task.FromResult(downloaded));
        Assert.Equal([large.Length, null, null], page.Lists.Select(static l => l?.Length));
        Assert.Equal((ReceiptsFault.None, ""), (page.Fault, page.Problem));
    }

    [Theory]
    [InlineData(99, 0)]
    [InlineData(250, 2)]
    public async Task Stream_gets_only_the_lists_within_its_limit_and_the_size_of_the_next(int bytesMax, int expected)
    {
        ReceiptProvider provider = Open(RetentionPolicy.Nothing);
        StreamReceiptsRequest request = new(RefsOf([1, 2, 3]), "indexer", IsHistory: true) { BytesMax = bytesMax };

        foreach (int _ in Enumerable.Range(0, 2))
        {
            ReceiptsPage page = await provider.ReadAsync(TestChain.Id, request.Blocks, SearchAsync, request);
            Assert.Equal((expected, 100, ReceiptsFault.None), (page.Lists.OfType<byte[]>().Count(), page.NextBytes, page.Fault));
        }

        Assert.Single(_asked);
    }

    private static IEnumerable<ulong> Heights(int first, int count) =>
        Enumerable.Range(first, count).Select(static n => (ulong)n);

    private static ReceiptsBlockRef[] RefsOf(ulong[] numbers) =>
        [.. numbers.Select(static n => new ReceiptsBlockRef(TestChain.Right.IdAt(n), default))];

    private static byte[] ListOf(ulong number) => [.. Enumerable.Repeat((byte)number, 100)];

    private static Hash32 TransactionOf(ulong number)
    {
        ChainSpec spec = TestChain.Right.Spec;
        Assert.True(PayloadResponse.TryUnpack(
            TestChain.Right.WireAt(number), spec.VersionAt(spec.TimestampOf(number)), out ExecutionPayloadView payload, out _));
        return Keccak256.Hash(payload.Transactions[payload.Transactions.Count - 1]);
    }

    private ReceiptProvider Open(RetentionPolicy rule, IBlockStore? store = null, long? callerQuota = null) => new(
        new ChainRegistry(
        [
            new ServedChain(TestChain.Right.Spec, store ?? _directory.Blocks)
            {
                Options = new() { Receipts = rule, CallerQuota = callerQuota },
            },
        ]),
        new ReceiptCache(1 << 20), NullLogger<ReceiptProvider>.Instance);

    private Task<ReceiptsPage> ReadAsync(ReceiptProvider desk, params ulong[] numbers) =>
        desk.ReadAsync(TestChain.Id, RefsOf(numbers), SearchAsync);

    private Task<ReceiptsPage> ReadForStreamAsync(ReceiptProvider provider, string caller, ulong[] numbers) =>
        provider.ReadAsync(TestChain.Id, RefsOf(numbers), SearchAsync, new StreamReceiptsRequest([], caller, IsHistory: true));

    private async Task<ReceiptsPage> SearchAsync(WantedReceipts download)
    {
        ReceiptsBlockRef[] places = download.Blocks;
        lock (_asked) _asked.Add([.. places.Select(static p => p.Block.Number)]);
        await _answer;
        byte[]?[] lists = [.. places.Select(p => _lacking.Contains(p.Block.Number) ? null : ListOf(p.Block.Number))];
        return lists.Contains(null) ? new ReceiptsPage(lists, "no source", ReceiptsFault.Unavailable) : new ReceiptsPage(lists);
    }

    private async Task StoreAsync(TestChain chain, ulong first, ulong last, TrustRank rank = TrustRank.Configured)
    {
        byte[] header = new byte[BlockHeaderView.SizeMax];
        AppendItem[] items = chain.ItemsOf(first, last, rank);
        for (int i = 0; i < items.Length; i++)
        {
            StoredBlock block = items[i].Block;
            int length = HeaderExtractor.Extract(chain.Spec, block.Wire.Span, block.Id, header);
            items[i] = items[i] with { Block = block with { Header = header[..length] } };
        }

        await _directory.Blocks.AppendAsync(items, Token);
    }
}
