using System.ComponentModel;
using System.Diagnostics;
using OpSync.Storage.Sqlite;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests;

public sealed class DiskFullTests : IDisposable
{
    private const ulong Group = 10;

    private readonly TempDirectory _temp = new();
    private readonly TestChain _chain = new(1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Append_above_the_payload_size_limit_stores_nothing_and_succeeds_after_pruning()
    {
        await using DataDirectory directory = DataDirectory.OpenWriter(
            _temp.Path, TestChain.Identity,
                new StorageOptions { PayloadBytesMax = 4 << 20, PayloadFileBytes = 1, HashLevelLength = 16 });
        ulong end = await FillAsync(directory);
        await directory.Blocks.PruneBelowAsync(Group * 3, Token);
        await directory.Blocks.AppendAsync(Large(end), Token);
        await AssertHoldsAsync(directory, new BlockRange(Group * 3, end + Group - 1));
    }

    [Fact]
    public async Task Append_on_a_full_disk_stores_nothing_of_its_group_and_works_after_freeing()
    {
        string mount = _temp["disk"];
        Directory.CreateDirectory(mount);
        bool mounted = await CommandAsync("mount", "-t", "tmpfs", "-o", "size=12m", "tmpfs", mount);
        Assert.SkipUnless(mounted, "a small tmpfs cannot be mounted here");
        try
        {
            await using DataDirectory directory = DataDirectory.OpenWriter(
                Path.Combine(mount, "data"), TestChain.Identity, new StorageOptions { CheckpointBytes = 1 << 20 });
            string ballast = Path.Combine(mount, "ballast");
            await File.WriteAllBytesAsync(ballast, new byte[4 << 20], Token);
            ulong end = await FillAsync(directory);
            File.Delete(ballast);
            await directory.Blocks.AppendAsync(Large(end), Token);
            await AssertHoldsAsync(directory, new BlockRange(0, end + Group - 1));
        }
        finally
        {
            Assert.True(await CommandAsync("umount", mount));
        }
    }

    [Fact]
    public async Task Small_disk_is_reported_as_full_while_a_refused_group_does_not_fit()
    {
        await using SmallDisk disk = await SmallDisk.MountAsync(_temp["disk"], megabytes: 4);
        await using DataDirectory directory = DataDirectory.OpenWriter(Path.Combine(disk.Path, "data"), TestChain.Identity);
        AppendItem[] group = [.. Enumerable.Range(0, 20).SelectMany(i => Large((ulong)i * Group))];
        Assert.Null((await directory.Blocks.GetUsageAsync(Token)).Problem);

        await Assert.ThrowsAsync<StoreFullException>(async () => await directory.Blocks.AppendAsync(group, Token));
        Assert.NotNull((await directory.Blocks.GetUsageAsync(Token)).Problem);

        await disk.ResizeAsync(megabytes: 64);
        Assert.Null((await directory.Blocks.GetUsageAsync(Token)).Problem);
    }

    /// <summary>Appends until an append is rejected.</summary>
    /// <returns>First height that is not stored.</returns>
    private async Task<ulong> FillAsync(DataDirectory directory)
    {
        const ulong impossible = 10_000;
        ulong next = 0;
        StoreFullException? full = null;
        while (full is null && next < impossible)
        {
            try
            {
                await directory.Blocks.AppendAsync(Large(next), Token);
                next += Group;
            }
            catch (StoreFullException e)
            {
                full = e;
            }
        }
        Assert.NotNull(full);
        Assert.Contains(directory.Path, full.Message, StringComparison.Ordinal);
        Assert.Equal(2, full.Message.Split("prune").Length);   // mentioned once
        Assert.InRange(next, Group * 4, impossible - 1);
        await Assert.ThrowsAsync<StoreFullException>(async () => await directory.Blocks.AppendAsync(Large(next), Token));
        await AssertHoldsAsync(directory, new BlockRange(0, next - 1));
        return next;
    }

    private async Task AssertHoldsAsync(DataDirectory directory, BlockRange range)
    {
        SqliteBlockStore store = directory.Blocks;
        Assert.Null(await store.CheckIntegrityAsync(Token));
        Assert.Equal((long)range.Count, await store.CountAsync(Token));
        IReadOnlyList<BlockRun> islands = await store.GetRunsAsync(new BlockRange(0, ulong.MaxValue), TrustRank.Caller, Token);
        Assert.Equal(range, Assert.Single(islands).Range);
        IReadOnlyList<StoredBlock> blocks = await store.ReadAsync(range, TrustRank.None, int.MaxValue, long.MaxValue, Token);
        Assert.Equal(range.Count, (ulong)blocks.Count);
        Assert.All(blocks, b => Assert.True(TestChain.Same(_chain.Block(b.Number, 60_000), b)));
    }

    private AppendItem[] Large(ulong first) =>
    [
        .. Enumerable.Range(0, (int)Group)
            .Select(i => new AppendItem(_chain.Block(first + (ulong)i, 60_000), TrustRank.Configured))
    ];

    private static async Task<bool> CommandAsync(string program, params string[] arguments)
    {
        try
        {
            return (await Process.RunAsync(program, arguments, silent: true, Token)).ExitCode == 0;
        }
        catch (Win32Exception)
        {
            return false;   // no such program
        }
    }
}
