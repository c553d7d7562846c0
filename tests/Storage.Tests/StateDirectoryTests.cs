using OpSync.Storage.Sqlite;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests;

public sealed class StateDirectoryTests
{
    private const int PageSize = 4_096;

    private static readonly StateKey Key = new("node", "a", "node");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task State_opens_on_a_full_disk_and_can_be_written_and_backed_up_once_there_is_space(bool hasCrashed)
    {
        using TempDirectory temp = new();
        await using SmallDisk disk = await SmallDisk.MountAsync(temp["disk"], megabytes: 4);
        await using (StateDirectory first = StateDirectory.Open(hasCrashed ? temp["crashed"] : disk.Path))
        {
            await first.State.WriteAsync(Key, null, [7], Token);
            string[] leftByCrash = hasCrashed ? ["state.db", "state.db-wal"] : [];
            foreach (string name in leftByCrash) File.Copy(Path.Combine(first.Path, name), Path.Combine(disk.Path, name));
        }

        string filler = disk.Fill();
        await using StateDirectory directory = StateDirectory.Open(disk.Path);
        await Task.WhenAll(Enumerable.Range(0, 50).Select(async _ =>
        {
            Task write = WriteAsync();
            Assert.Equal([7], (await directory.State.ReadAsync(Key, Token))!.Payload);
            await Assert.ThrowsAsync<StoreFullException>(() => write);
        }));

        File.Delete(filler);
        await WriteAsync();
        using Database backup = Database.OpenReader(Path.Combine(disk.Path, "state.db"), TimeSpan.Zero);
        Assert.Equal(2, backup.Scalar("SELECT count(*) FROM state"));

        Task WriteAsync() => directory.State.WriteAsync(new StateKey("node", "b", "node"), null, new byte[9_000], Token).AsTask();
    }

    [Theory]
    [InlineData("header")]
    [InlineData("counter")]
    [InlineData("state")]
    [InlineData("reminders")]
    [InlineData("document")]
    [InlineData("truncated")]
    public async Task Corrupt_state_is_rejected_by_name_and_left_unchanged(string damage)
    {
        using TempDirectory temp = new();
        await using (StateDirectory first = StateDirectory.Open(temp.Path))
        {
            await first.State.WriteAsync(Key, null, new byte[5 * PageSize], Token);
        }

        byte[] content = Damage(temp["state.db"], damage);
        await File.WriteAllBytesAsync(temp["state.db"], content, Token);

        DataDirectoryException error = Assert.Throws<DataDirectoryException>(() => StateDirectory.Open(temp.Path));

        Assert.Contains(temp["state.db"], error.Message, StringComparison.Ordinal);
        Assert.Contains("Restore a backup", error.Message, StringComparison.Ordinal);
        Assert.Equal(content, await File.ReadAllBytesAsync(temp["state.db"], Token));
    }

    /// <summary>Returns the file's content with one page overwritten, or no content for a truncated file.</summary>
    private static byte[] Damage(string file, string part)
    {
        if (part == "truncated") return [];
        byte[] content = File.ReadAllBytes(file);
        using Database database = Database.OpenUntouched(file);
        long page = part switch
        {
            "header" => 1,
            "document" => (content.Length / PageSize) - 1,   // links to the last page of the large document
            _ => database.Scalar($"SELECT rootpage FROM sqlite_master WHERE name = '{part}'"),
        };
        content.AsSpan((int)(page - 1) * PageSize, PageSize).Fill((byte)'x');
        return content;
    }
}
