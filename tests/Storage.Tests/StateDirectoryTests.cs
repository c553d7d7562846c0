using OpSync.Storage.Sqlite;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests;

public sealed class StateDirectoryTests
{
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

    [Fact]
    public void Corrupt_state_is_rejected_by_name_and_left_unchanged()
    {
        using TempDirectory temp = new();
        string content = new('x', 8_192);
        File.WriteAllText(temp["state.db"], content);

        DataDirectoryException error = Assert.Throws<DataDirectoryException>(() => StateDirectory.Open(temp.Path));

        Assert.Contains(temp["state.db"], error.Message, StringComparison.Ordinal);
        Assert.Contains("Restore a backup", error.Message, StringComparison.Ordinal);
        Assert.Equal(content, File.ReadAllText(temp["state.db"]));
    }
}
