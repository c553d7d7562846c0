using OpSync.Hosting.Reload;
using OpSync.Libp2p.Identity;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Reload;

public sealed class KeyFileMonitorTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Key_file_that_is_deleted_or_replaced_is_a_problem_until_it_is_restored(bool isReplaced)
    {
        using TempDirectory temp = new();
        FakeTime time = new();
        string path = temp["p2p.key"];
        using PeerIdentity running = IdentityFile.LoadOrCreate(path);
        KeyFileMonitor monitor = new(() => KeyFileMonitor.CheckFile(path, running.Id), time);

        File.Delete(path);
        if (isReplaced) IdentityFile.LoadOrCreate(path).Dispose();
        Assert.Contains(path, await TestTime.UntilAsync(PollAsync, static p => p is not null), StringComparison.Ordinal);

        File.Delete(path);
        IdentityFile.Save(path, running);
        await TestTime.UntilAsync(PollAsync, static p => p is null);

        Task<string?> PollAsync()
        {
            time.Advance(TimeSpan.FromSeconds(10));
            return Task.FromResult(monitor.Poll());
        }
    }
}
