using OpSync.Storage.Sqlite;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests;

/// <summary>Which disk space a data directory frees, and what it never overwrites.</summary>
public sealed class FreedSpaceTests : IDisposable
{
    private static readonly StorageOptions Small = new() { PayloadFileBytes = 300_000 };

    private readonly TempDirectory _temp = new();
    private readonly TestChain _chain = new(1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Directory_whose_newest_payload_file_is_missing_is_rejected_and_unchanged()
    {
        await FillAsync(0, 60);
        string newest = Directory.GetFiles(_temp["payloads"]).Max(StringComparer.Ordinal)!, away = _temp["away"];
        File.Move(newest, away);
        long[] before = Lengths();
        DataDirectoryException refused = Assert.Throws<DataDirectoryException>(() => Open(Small));
        Assert.Contains(newest, refused.Message, StringComparison.Ordinal);
        Assert.Equal(before, Lengths());

        File.Move(away, newest);
        await using DataDirectory again = Open(Small);
        await again.Blocks.AppendAsync(Large(60, 69), Token);
        await AssertHoldsAsync(again.Blocks, 0, 69);

        long[] Lengths() => [.. Directory.GetFiles(_temp["payloads"]).Order().Select(static f => new FileInfo(f).Length)];
    }

    /// <summary>
    /// There was no space to create the file, but appending an already known block makes the index reference it.
    /// </summary>
    [Fact]
    public async Task Directory_opens_if_its_next_payload_file_was_never_created()
    {
        await using (DataDirectory full = Open(new StorageOptions { PayloadFileBytes = 1, PayloadBytesMax = 200_000 }))
        {
            await full.Blocks.AppendAsync(Large(0, 3), Token);
            await Assert.ThrowsAsync<StoreFullException>(async () => await full.Blocks.AppendAsync(Large(4, 15), Token));
            await full.Blocks.AppendAsync(Large(0, 3), Token);
        }

        await using DataDirectory again = Open(Small);
        await again.Blocks.AppendAsync(Large(4, 9), Token);
        await AssertHoldsAsync(again.Blocks, 0, 9);
    }

    [Fact]
    public async Task Appends_whose_index_update_fails_do_not_accumulate_data_in_payload_files()
    {
        await using DataDirectory directory = Open(new StorageOptions());
        await directory.Blocks.AppendAsync(Large(0, 9), Token);
        long before = Payloads();
        using (Database beside = Database.OpenWriter(_temp["blocks.db"], TimeSpan.FromSeconds(5)))
        {
            beside.Execute("CREATE TRIGGER no BEFORE UPDATE ON files BEGIN SELECT RAISE(ABORT, 'no'); END");
            for (int i = 0; i < 5; i++)
                await Assert.ThrowsAnyAsync<IOException>(async () => await directory.Blocks.AppendAsync(Large(10, 19), Token));
            Assert.InRange(Payloads(), before, 2 * before);   // one copy, which the next group overwrites
            beside.Execute("DROP TRIGGER no");
        }

        await directory.Blocks.AppendAsync(Large(10, 14), Token);
        Assert.InRange(Payloads(), before, 2 * before * 4 / 5);
        await directory.Blocks.AppendAsync(Large(15, 19), Token);
        await AssertHoldsAsync(directory.Blocks, 0, 19);
    }

    [Fact]
    public async Task Prune_frees_disk_space_before_it_returns()
    {
        await FillAsync(0, 200);
        long full = Payloads();
        await using DataDirectory directory = Open(Small);
        await directory.Blocks.PruneBelowAsync(197, Token);
        Assert.InRange(Payloads(), 1, full / 20);
        await AssertHoldsAsync(directory.Blocks, 197, 199);
    }

    [Fact]
    public async Task Interrupted_prune_is_completed_at_the_next_start()
    {
        await FillAsync(0, 200);
        long full = Payloads();
        await using (DataDirectory cut = Open(Small with { MovesPayloads = false }))
            await cut.Blocks.PruneBelowAsync(197, Token);
        Assert.InRange(Payloads(), full / 20, full);
        await using DataDirectory next = Open(Small);
        await TestTime.UntilAsync(() => Task.FromResult(Payloads()), p => p < full / 20);
        await AssertHoldsAsync(next.Blocks, 197, 199);
    }

    /// <summary>Schema 4 did not track each file's total bytes written, and compacted less.</summary>
    [Fact]
    public async Task Schema_4_store_opens_with_all_blocks_and_frees_its_space()
    {
        await FillAsync(0, 200);
        await using (DataDirectory cut = Open(Small with { MovesPayloads = false }))
            await cut.Blocks.PruneBelowAsync(195, Token);
        using (Database former = Database.OpenWriter(_temp["blocks.db"], TimeSpan.Zero))
            former.Execute("ALTER TABLE files DROP COLUMN total; PRAGMA user_version = 4");
        Assert.Contains(new StoredFile("blocks.db", 4, 5, 0), StoredFile.List(new DataPaths(_temp.Path, [])));

        await using DataDirectory next = Open(Small);
        await TestTime.UntilAsync(() => Task.FromResult(Payloads()), static p => p < 200_000);
        await AssertHoldsAsync(next.Blocks, 195, 199);
    }

    /// <summary>Each file has blocks from both ranges, so none becomes empty, and there is little space for compaction.</summary>
    [Fact]
    public async Task Prune_and_compaction_free_a_full_store_whose_files_interleave_two_ranges()
    {
        StorageOptions options = new() { PayloadFileBytes = 300_000, PayloadBytesMax = 6_000_000, MovesPayloads = false };
        await using DataDirectory directory = Open(options);
        ulong next = 0, upper = 1_000;
        await Assert.ThrowsAsync<StoreFullException>(async () =>
        {
            for (; ; next += 5, upper += 6)
                await directory.Blocks.AppendAsync([.. Large(next, next + 4), .. Large(upper, upper + 5)], Token);
        });
        await directory.Blocks.PruneBelowAsync(1_000, Token);
        await directory.Blocks.CompactAsync(Token);
        Assert.InRange(Payloads(), 1, 4_000_000);
        await directory.Blocks.AppendAsync(Large(upper, upper + 49), Token);
        await AssertHoldsAsync(directory.Blocks, 1_000, upper + 49);
    }

    /// <summary>Besides its block, a record has a prefix and a header, which may be longer than the block.</summary>
    [Fact]
    public async Task Compaction_of_blocks_smaller_than_their_headers_ends_within_10_steps()
    {
        StorageOptions options = Small with { MovesPayloads = false, PayloadFileBytes = 30_000 };
        await using DataDirectory directory = Open(options);
        for (ulong n = 0; n < 400; n += 20)
        {
            await directory.Blocks.AppendAsync(
                [
                    .. _chain.Items(n, n + 19).Select(
                        static i => i with { Block = i.Block with { Wire = new byte[200], Header = new byte[600] } }),
                ],
                Token);
        }

        await directory.Blocks.PruneBelowAsync(50, Token);
        int steps = 0;
        while (await directory.Blocks.CompactOnceAsync(Token)) Assert.InRange(++steps, 0, 10);
        Assert.Null(await directory.Blocks.CheckIntegrityAsync(Token));
    }

    /// <summary>All blocks in the newest file, which is the one that grows.</summary>
    [Fact]
    public async Task Space_is_also_freed_from_the_newest_file()
    {
        await using (DataDirectory directory = Open(new StorageOptions()))
        {
            await directory.Blocks.AppendAsync(Large(0, 99), Token);
            long full = Payloads();
            await directory.Blocks.PruneBelowAsync(95, Token);
            Assert.InRange(Payloads(), 1, full / 10);
            await directory.Blocks.PruneBelowAsync(200, Token);
            Assert.Equal(0, Payloads());
        }

        await using DataDirectory next = Open(new StorageOptions());
        Assert.Equal(0, await next.Blocks.CountAsync(Token));
        await next.Blocks.AppendAsync(Large(5, 9), Token);
        await AssertHoldsAsync(next.Blocks, 5, 9);
    }

    [Fact]
    public async Task Writer_does_not_wait_at_every_commit_for_a_long_running_reader()
    {
        using Database writer = Database.OpenWriter(_temp["t.db"], TimeSpan.FromMilliseconds(1));
        writer.Execute("PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0; CREATE TABLE t (x)");
        using Database reader = Database.OpenReader(writer.File, TimeSpan.Zero);
        reader.Execute("BEGIN");
        reader.Scalar("SELECT count(*) FROM t");
        using WalSizeLimiter log = new(writer, new StorageOptions { LogBytesMax = 1 << 20, MovesLog = false });
        for (int i = 0; i < 160; i++)
        {
            writer.Execute("INSERT INTO t VALUES (zeroblob(100000))");
            log.Enforce();
        }

        Assert.InRange(log.Waits, 1, 5);   // at 1, 2, 4, 8 and 16 MB
        reader.Execute("COMMIT");
        writer.Scalar("PRAGMA wal_checkpoint(TRUNCATE)");
        await Task.CompletedTask;
    }

    /// <summary>.NET ignores some fsync errors. This device returns one of them.</summary>
    [Fact]
    public void Failed_disk_sync_is_reported_as_an_error()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "the device is one of Linux");
        using FileStream device = new("/dev/null", FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        Assert.Contains("/dev/null", Assert.Throws<IOException>(() => DiskSync.Flush(device)).Message, StringComparison.Ordinal);
    }

    private DataDirectory Open(StorageOptions options) => DataDirectory.OpenWriter(_temp.Path, TestChain.Identity, options);

    private async Task FillAsync(ulong first, ulong count)
    {
        await using DataDirectory directory = Open(Small);
        for (ulong n = first; n < first + count; n += 10) await directory.Blocks.AppendAsync(Large(n, n + 9), Token);
    }

    private async Task AssertHoldsAsync(SqliteBlockStore store, ulong first, ulong last)
    {
        Assert.Null(await store.CheckIntegrityAsync(Token));
        Assert.Equal((long)(last - first + 1), await store.CountAsync(Token));
        IReadOnlyList<StoredBlock> read = await store.ReadAsync(
            new BlockRange(first, last), TrustRank.None, 999, long.MaxValue, null, Token);
        Assert.Equal(last - first + 1, (ulong)read.Count);
        Assert.All(read, b => Assert.True(TestChain.Same(Large(b.Number, b.Number)[0].Block, b)));
    }

    // The store may delete a file between the listing and the query for its size.
    private long Payloads() =>
        new DirectoryInfo(_temp["payloads"]).EnumerateFiles().Where(static f => f.Exists).Sum(static f => f.Length);

    private AppendItem[] Large(ulong first, ulong last) =>
        [.. _chain.Items(first, last).Select(static i => i with { Block = i.Block with { Wire = Bytes((int)i.Block.Number) } })];

    private static byte[] Bytes(int seed)
    {
        byte[] bytes = new byte[30_000];
        new Random(seed).NextBytes(bytes);
        return bytes;
    }
}
