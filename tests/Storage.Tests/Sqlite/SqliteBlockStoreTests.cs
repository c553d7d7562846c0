using OpSync.Storage.Sqlite;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Sqlite;

public sealed class SqliteBlockStoreTests : BlockStoreContract
{
    private readonly TempDirectory _temp = new();
    private DataDirectory _directory = null!;

    protected override ValueTask<IBlockStore> OpenAsync()
    {
        // Short levels of the hash index, so that the contract's few blocks fill several.
        _directory = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity, new StorageOptions { HashLevelLength = 7 });
        return ValueTask.FromResult<IBlockStore>(_directory.Blocks);
    }

    public override async ValueTask DisposeAsync()
    {
        Assert.Null(await IntegrityAsync());
        await base.DisposeAsync();
        await _directory.DisposeAsync();
        _temp.Dispose();
    }

    [Fact]
    public async Task Blocks_survive_reopening_with_their_hash_index()
    {
        await Store.AppendAsync(Chain.Items(100, 119), Token);
        await _directory.DisposeAsync();
        Assert.False(File.Exists(_temp["blocks.db-wal"]));

        await using DataDirectory again =
            DataDirectory.OpenWriter(_temp.Path, TestChain.Identity, new StorageOptions { HashLevelLength = 7 });
        await again.Blocks.AppendAsync(Chain.Items(90, 99), Token);
        for (ulong n = 90; n < 120; n++)
        {
            Assert.True(TestChain.Same(Chain.Block(n), await again.Blocks.GetAsync(n, TrustRank.None, Token)));
            Assert.True(TestChain.Same(Chain.Block(n), await again.Blocks.GetAsync(Chain.Hash(n), Token)));
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Older_store_is_read_as_is_and_migrated_once_opened_for_writing(int version)
    {
        AppendItem[] items = Large(1, 60);
        items[20] = Fork.Item(21, TrustRank.Signed);
        items[30] = items[30] with { Rank = TrustRank.Caller };
        string path = _temp["old"];
        OldStore.Make(path, version, items, besides: [Fork.Item(9)]);
        BlockRun[] islands = [Linked(1, 20), Forked(21), Linked(22, 60)];

        await using (DataDirectory reader = DataDirectory.OpenReader(path))
        {
            await AssertHoldsAsync(reader.Blocks);

            // This reader was opened before the current-version writer and keeps working alongside it.
            await using DataDirectory beside = OpenOld();
            await beside.Blocks.CompactAsync(Token);
            await AssertHoldsAsync(reader.Blocks);
        }

        await using DataDirectory writer = OpenOld();
        await AssertHoldsAsync(writer.Blocks);
        await writer.Blocks.AppendAsync([new AppendItem(Chain.Block(61) with { Header = [6] }, TrustRank.Configured)], Token);
        Assert.Equal(62, await writer.Blocks.CountAsync(Token));
        Assert.Equal(61ul, Assert.Single(await writer.Blocks.ReadHeadersAsync(61, TrustRank.None, 10, Token)).Id.Number);
        Assert.Null(await writer.Blocks.CheckIntegrityAsync(Token));

        DataDirectory OpenOld() =>
            DataDirectory.OpenWriter(path, TestChain.Identity, new StorageOptions { MovesPayloads = false, HashLevelLength = 7 });

        async Task AssertHoldsAsync(SqliteBlockStore store)
        {
            Assert.Equal(61, await store.CountAsync(Token));
            Assert.Equal(islands, await store.GetRunsAsync(new BlockRange(0, ulong.MaxValue), TrustRank.None, Token));
            Assert.Equal(items[^1].Block.Id, await store.GetHeadAsync(TrustRank.Configured, Token));
            List<StoredBlock> blocks = [];
            foreach (BlockRun island in islands)
            {
                BlockRange rest = new(island.Range.First, 60);   // a page ends where the chain does
                blocks.AddRange(await store.ReadAsync(rest, TrustRank.None, 99, long.MaxValue, Token));
            }

            Assert.Equal(60, blocks.Count);
            Assert.All(blocks, b => Assert.True(TestChain.Same(items[(int)b.Number - 1].Block, b)));
            Assert.True(TestChain.Same(Fork.Block(9), await store.GetAsync(Fork.Hash(9), Token)));
            Assert.True(TestChain.Same(items[4].Block, await store.GetAsync(Chain.Hash(5), Token)));
        }
    }

    [Fact]
    public async Task Migrating_payloads_of_an_older_schema_needs_only_bounded_extra_disk_space()
    {
        string path = _temp["old"];
        OldStore.Make(path, 2, Large(1, 2_500), []);
        long before = DiskUsage.Of(path);
        long most = 0;
        await using (DataDirectory writer = DataDirectory.OpenWriter(
            path, TestChain.Identity, new StorageOptions { MovesPayloads = false }))
        {
            while (await writer.Blocks.CompactOnceAsync(Token)) most = Math.Max(most, DiskUsage.Of(path));
            Assert.Null(await writer.Blocks.CheckIntegrityAsync(Token));
            Assert.Equal(2_500, await writer.Blocks.CountAsync(Token));
        }

        if (OperatingSystem.IsLinux())
        {
            Assert.InRange(most, 0, before + (80 << 20));
            Assert.InRange(DiskUsage.Of(path), 0, before + (40 << 20));
        }
    }

    [Fact]
    public async Task Prune_returns_before_the_payloads_of_an_older_schema_are_migrated()
    {
        string path = _temp["old"];
        OldStore.Make(path, 2, Large(1, 1_500), []);
        await using (DataDirectory writer = DataDirectory.OpenWriter(path, TestChain.Identity))
            Assert.Equal(9, await writer.Blocks.PruneBelowAsync(10, Token));
        using Database index = Database.OpenReader(Path.Combine(path, "blocks.db"), TimeSpan.Zero);
        Assert.InRange(index.Scalar("SELECT count(*) FROM blocks WHERE file = 0"), 1, 1_491);
    }

    [Fact]
    public async Task Prune_frees_an_older_stores_pages_when_there_is_no_space_to_move_payloads()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "elsewhere the pages wait until they are used again");
        string path = _temp["old"];
        OldStore.Make(path, 2, Large(1, 1_500), []);
        long before = DiskUsage.Of(path);
        await using DataDirectory writer = DataDirectory.OpenWriter(
            path, TestChain.Identity, new StorageOptions { MovesPayloads = false, PayloadBytesMax = 1 });
        await writer.Blocks.PruneBelowAsync(1_490, Token);
        await Assert.ThrowsAsync<StoreFullException>(async () => await writer.Blocks.CompactOnceAsync(Token));
        Assert.InRange(DiskUsage.Of(path), 0, before / 4);
    }

    [Fact]
    public async Task Range_read_returns_blocks_in_order_when_they_are_scattered_across_payload_files()
    {
        string path = _temp["parts"];
        AppendItem[] items = Large(1, 60);
        await using DataDirectory directory = DataDirectory.OpenWriter(
            path, TestChain.Identity, new StorageOptions { PayloadFileBytes = 300_000 });

        // Adjacent blocks are stored consecutively, in reverse order, far apart, and in different files.
        Random random = new(11);
        AppendItem[] shuffled = [.. items];
        random.Shuffle(shuffled.AsSpan(20));
        foreach (AppendItem[] group in shuffled.Chunk(7)) await directory.Blocks.AppendAsync(group, Token);
        Assert.True(Directory.GetFiles(Path.Combine(path, "payloads")).Length > 2);

        IReadOnlyList<StoredBlock> read = await directory.Blocks.ReadAsync(
            new BlockRange(1, 60), TrustRank.None, 60, long.MaxValue, null, Token);
        Assert.Equal(60, read.Count);
        Assert.All(read.Zip(items), static p => Assert.True(TestChain.Same(p.Second.Block, p.First)));
    }

    [Fact]
    public async Task Range_read_returns_more_blocks_than_fit_in_one_vectored_read_call()
    {
        await Store.AppendAsync(Chain.Items(1, 1_500), Token);
        IReadOnlyList<StoredBlock> read = await Store.ReadAsync(
            new BlockRange(1, 1_500), TrustRank.None, 1_500, long.MaxValue, Token);
        Assert.Equal(1_500, read.Count);
        Assert.All(read, b => Assert.True(TestChain.Same(Chain.Block(b.Number), b)));
    }

    [Fact]
    public async Task Payloads_of_a_deleted_index_are_not_adopted_by_a_new_one()
    {
        string path = _temp["reused"];
        await using (DataDirectory first = DataDirectory.OpenWriter(path, TestChain.Identity))
            await first.Blocks.AppendAsync(Chain.Items(1, 5), Token);
        foreach (string database in Directory.GetFiles(path, "*.db")) File.Delete(database);

        await using DataDirectory next = DataDirectory.OpenWriter(path, TestChain.Identity with { ChainId = 902 });
        Assert.Equal(0, await next.Blocks.CountAsync(Token));
        await next.Blocks.AppendAsync(Fork.Items(1, 2), Token);
        Assert.Null(await next.Blocks.CheckIntegrityAsync(Token));
    }

    [Fact]
    public async Task Prune_frees_disk_space()
    {
        StorageOptions options = new() { PayloadFileBytes = 300_000, MovesPayloads = false };
        await using DataDirectory directory = DataDirectory.OpenWriter(_temp["pruned"], TestChain.Identity, options);
        SqliteBlockStore store = directory.Blocks;
        for (ulong n = 0; n < 200; n += 10) await store.AppendAsync(Large(n, n + 9), Token);
        long full = Payloads();
        Assert.Equal(95, await store.PruneBelowAsync(95, Token));
        Assert.InRange(Payloads(), full / 2, full * 11 / 20);

        // A mostly empty file is deleted, and its remaining blocks are moved.
        await store.PruneBelowAsync(98, Token);
        await store.CompactAsync(Token);
        Assert.InRange(Payloads(), full / 2, (full / 2) + 100_000);
        Assert.Null(await store.CheckIntegrityAsync(Token));
        foreach (StoredBlock block in await store.ReadAsync(new BlockRange(98, 199), TrustRank.None, 999, long.MaxValue, Token))
            Assert.True(TestChain.Same(Large(block.Number, block.Number)[0].Block, block));

        long Payloads() => new DirectoryInfo(_temp["pruned/payloads"]).EnumerateFiles().Sum(static f => f.Length);
    }

    [Fact]
    public async Task Size_based_prune_height_keeps_the_requested_bytes()
    {
        await Store.AppendAsync([.. Large(1, 30), Fork.Item(7), .. Chain.Items(31, 60)], Token);
        long all = (await Store.GetUsageAsync(Token)).Bytes;
        Assert.Equal(0ul, await Store.FindCutAsync(all, Token));
        Assert.Equal(11ul, await Store.FindCutAsync(all - 300_000 - Fork.Block(7).Wire.Length, Token));
        Assert.Equal(12ul, await Store.FindCutAsync(all - 300_001 - Fork.Block(7).Wire.Length, Token));
        await Store.PruneBelowAsync(11, Token);
        Assert.Equal(all - 300_000 - Fork.Block(7).Wire.Length, (await Store.GetUsageAsync(Token)).Bytes);
    }

    /// <summary>Old payloads are measured in database pages, which hold more than blocks.</summary>
    [Fact]
    public async Task Size_based_prune_height_is_zero_until_the_payloads_of_an_older_schema_are_migrated()
    {
        string path = _temp["old"];
        OldStore.Make(path, 2, Large(1, 60), []);
        await using DataDirectory writer = DataDirectory.OpenWriter(
            path, TestChain.Identity, new StorageOptions { MovesPayloads = false });
        Assert.Equal(0ul, await writer.Blocks.FindCutAsync(30 * 30_000, Token));
        await writer.Blocks.CompactAsync(Token);
        Assert.Equal(31ul, await writer.Blocks.FindCutAsync(30 * 30_000, Token));
    }

    [Fact]
    public async Task Runs_agree_with_the_rows_after_any_change()
    {
        Random random = new(Seeds.Shift + 5);
        TestChain[] chains = [Chain, Fork];
        TrustRank[] ranks = [TrustRank.Caller, TrustRank.Signed, TrustRank.Safe];
        for (int round = 0; round < 150; round++)
        {
            TestChain chain = chains[random.Next(2)];
            ulong first = (ulong)random.Next(80), last = first + (ulong)random.Next(20);
            TrustRank rank = ranks[random.Next(3)];
            switch (random.Next(8))
            {
                case 0: await Store.RaiseRankAsync(new Anchor(last, chain.Hash(last), rank), first, Token); break;
                case 1: await Store.LowerRankAsync(new BlockRange(first, last), (TrustRank)random.Next(3), Token); break;
                case 2: await Store.SetCanonicalAsync([chain.Block(first).Id, chain.Block(first + 1).Id], rank, Token); break;
                case 3 when random.Next(5) == 0: await Store.PruneBelowAsync((ulong)random.Next(60), Token); break;
                case 4: await Store.AppendAsync([chain.Item(first, rank), chain.Item(last + 30, rank)], Token); break;
                default: await Store.AppendAsync(chain.Items(first, last, rank), Token); break;
            }

            Assert.Null(await _directory.Blocks.CheckIntegrityAsync(Token));
            BlockRange part = new(first, last + 10);
            foreach (TrustRank rankMin in (TrustRank[])[TrustRank.None, .. ranks])
            {
                List<BlockRun> expected = await WalkAsync(part, rankMin);
                IReadOnlyList<BlockRun> found = await Store.GetRunsAsync(part, rankMin, Token);
                Assert.True(expected.SequenceEqual(found),
                    $"Round {round}, {part}, {rankMin}: {Text(found)}, not {Text(expected)}");
            }
        }
    }

    private static string Text(IEnumerable<BlockRun> islands) => string.Join(' ', islands.Select(static i => i.Range));

    /// <summary>Computes the contiguous runs height by height.</summary>
    private async Task<List<BlockRun>> WalkAsync(BlockRange range, TrustRank rankMin)
    {
        List<BlockRun> islands = [];
        for (ulong number = range.First; number <= range.Last; number++)
        {
            if (await Store.GetAsync(number, rankMin, Token) is not { } block) continue;
            if (islands is [.., { } open] && open.Range.Last == number - 1 && open.LastHash == block.ParentHash)
                islands[^1] = open with { Range = new BlockRange(open.Range.First, number), LastHash = block.Hash };
            else islands.Add(new BlockRun(new BlockRange(number, number), block.Hash, block.ParentHash));
        }

        return islands;
    }

    [Fact]
    public async Task Wal_size_stays_bounded_while_readers_overlap()
    {
        await _directory.DisposeAsync();
        StorageOptions options = new() { CheckpointBytes = 1 << 20, LogBytesMax = 3 << 20, ReaderCount = 3 };
        _directory = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity, options);
        SqliteBlockStore store = _directory.Blocks;
        using CancellationTokenSource stop = new();
        Task[] readers = [.. Enumerable.Range(0, 6).Select(_ => Task.Run(async () =>
        {
            while (!stop.IsCancellationRequested)
                await store.ReadAsync(new BlockRange(0, 30), TrustRank.None, 31, long.MaxValue, Token);
        }))];
        const int group = 5;   // far less than 1 MiB of the log
        for (ulong n = 0; n < 600; n += group)
        {
            await store.AppendAsync(Large(n, n + group - 1), Token);
            Assert.InRange(new FileInfo(_temp["blocks.db-wal"]).Length, 0, (3 << 20) + (1 << 20));
        }
        await stop.CancelAsync();
        await Task.WhenAll(readers);
    }

    [Fact]
    public async Task Append_is_one_wal_commit_regardless_of_its_block_count()
    {
        List<int> commits = [];
        foreach (int size in (int[])[1, 40, 200])
        {
            long before = CommitCount();
            ulong first = (ulong)(1_000 * size);
            await Store.AppendAsync(Chain.Items(first, first + (ulong)size - 1), Token);
            commits.Add((int)(CommitCount() - before));
        }
        Assert.Equal([1, 1, 1], commits);

        // A frame of the log carries the database size in its header if, and only if, it ends a commit (SQLite file format, 4.1).
        long CommitCount()
        {
            const int header = 32, frameHeader = 24, page = 8_192, sizeOffset = 4;
            using FileStream log = new(_temp["blocks.db-wal"], FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            byte[] bytes = new byte[log.Length];
            log.ReadExactly(bytes);
            return Enumerable.Range(0, (bytes.Length - header) / (frameHeader + page))
                .Count(frame => BitConverter.ToInt32(bytes, header + (frame * (frameHeader + page)) + sizeOffset) != 0);
        }
    }

    [Fact]
    public async Task Append_of_too_many_blocks_or_a_block_number_above_int64_max_throws()
    {
        AppendItem item = Chain.Item(1);
        AppendItem[] items = [.. Enumerable.Repeat(item, StoreRules.CountMax + 1)];
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(async () => await Store.AppendAsync(items, Token));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(async () => await Store.AppendAsync(
            [item with { Block = item.Block with { Number = 1ul << 63 } }], Token));
    }

    private AppendItem[] Large(ulong first, ulong last) =>
        [.. Chain.Items(first, last).Select(i => i with { Block = i.Block with { Wire = Bytes(30_000, (int)i.Block.Number) } })];

    private async Task<string?> IntegrityAsync()
    {
        try
        {
            return await _directory.Blocks.CheckIntegrityAsync(default);
        }
        catch (ObjectDisposedException)
        {
            await _directory.DisposeAsync();
            await using DataDirectory reader = DataDirectory.OpenReader(_temp.Path);
            return await reader.Blocks.CheckIntegrityAsync(default);
        }
    }

    private BlockRun Linked(ulong first, ulong last) => new(new BlockRange(first, last), Chain.Hash(last), Chain.Hash(first - 1));

    private BlockRun Forked(ulong number) => new(new BlockRange(number, number), Fork.Hash(number), Fork.Hash(number - 1));
}
