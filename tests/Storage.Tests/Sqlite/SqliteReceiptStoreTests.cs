using OpSync.Storage.Sqlite;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Sqlite;

public sealed class SqliteReceiptStoreTests : ReceiptStoreContract
{
    private readonly TempDirectory _temp = new();
    private DataDirectory _directory = null!;

    protected override ValueTask<IBlockStore> OpenAsync() => ValueTask.FromResult<IBlockStore>(Open());

    protected override async ValueTask<IBlockStore> ReopenAsync()
    {
        await _directory.DisposeAsync();
        return Open();
    }

    public override async ValueTask DisposeAsync()
    {
        await _directory.DisposeAsync();
        _temp.Dispose();
    }

    [Fact]
    public async Task Receipt_file_is_created_on_first_write_and_can_be_deleted()
    {
        string file = _temp["receipts.db"];
        await using DataDirectory reader = DataDirectory.OpenReader(_temp.Path);
        StoredReceipts item = Make(new TestChain(1), 5);
        Assert.False(File.Exists(file));
        await Blocks.Receipts!.AppendAsync([item], 5, Token);
        Assert.Equal([item.List.ToArray()], await reader.Blocks.Receipts.ReadAsync([item.Block], 1, Token));
        Assert.Contains(
            StoredFile.List(new DataPaths(_temp.Path, [])), static f => f.Name == "receipts.db" && f.Schema == f.Newest);

        // Older versions ignore the file. Deleting it loses nothing that cannot be fetched again.
        await reader.DisposeAsync();
        await _directory.DisposeAsync();
        File.Delete(file);
        Assert.Equal([null], await Open().Receipts!.ReadAsync([item.Block], 1, Token));
    }

    /// <summary>The leftover log of a corrupt file must not be applied to its replacement.</summary>
    [Fact]
    public async Task Corrupt_file_is_moved_aside_and_replaced()
    {
        string file = _temp["receipts.db"];
        StoredReceipts item = Make(new TestChain(1), 5);
        await Blocks.Receipts!.AppendAsync([item], 5, Token);
        byte[] log = await File.ReadAllBytesAsync(file + "-wal", Token);
        Assert.NotEmpty(log);
        await _directory.DisposeAsync();
        await File.WriteAllBytesAsync(file, new byte[8_192], Token);
        await File.WriteAllBytesAsync(file + "-wal", log, Token);

        IReceiptStore receipts = Open().Receipts!;
        Assert.Contains("receipts.db.damaged", _directory.Notice, StringComparison.Ordinal);
        Assert.True(File.Exists(file + ".damaged"));
        Assert.Equal([null], await receipts.ReadAsync([item.Block], 1, Token));
        StoredReceipts next = Make(new TestChain(1), 6);
        await receipts.AppendAsync([next], 6, Token);
        Assert.Equal([null, next.List.ToArray()], await receipts.ReadAsync([item.Block, next.Block], long.MaxValue, Token));
        Assert.Null(await _directory.Blocks.CheckIntegrityAsync(Token));
    }

    [Fact]
    public async Task Corrupt_receipt_list_does_not_affect_others()
    {
        StoredReceipts[] items = [Make(new TestChain(1), 5), Make(new TestChain(1), 6)];
        await Blocks.Receipts!.AppendAsync(items, 6, Token);
        await _directory.DisposeAsync();
        using (Database database = Database.OpenWriter(_temp["receipts.db"], TimeSpan.Zero))
            database.Execute("UPDATE receipts SET list = x'00ff' WHERE number = 5");
        Assert.Equal(
            [null, items[1].List.ToArray()],
            await Open().Receipts!.ReadAsync([.. items.Select(static i => i.Block)], long.MaxValue, Token));
    }

    private IBlockStore Open() => (_directory = DataDirectory.OpenWriter(_temp.Path, TestChain.Identity)).Blocks;
}
