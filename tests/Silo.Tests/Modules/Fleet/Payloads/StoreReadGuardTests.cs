using OpSync.Modules.Fleet.Payloads;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Modules.Fleet.Payloads;

public sealed class StoreReadGuardTests
{
    [Fact]
    public async Task Hung_read_times_out_and_fails_brief_reads_until_it_is_abandoned()
    {
        FakeTime time = new();
        StoreReadGuard guard = new(time);
        Task<int> hung = ReadAsync(new TaskCompletionSource<int>().Task, StoreReadGuard.BriefTimeout);
        time.Advance(StoreReadGuard.BriefTimeout);
        await Assert.ThrowsAsync<IOException>(() => hung);

        await Assert.ThrowsAsync<IOException>(() => ReadAsync(Task.FromResult(1), StoreReadGuard.BriefTimeout));
        Assert.Equal(1, await ReadAsync(Task.FromResult(1), TimeSpan.FromSeconds(4)));

        time.Advance(TimeSpan.FromSeconds(5));
        await TestTime.UntilAsync(
            () => Task.FromResult(ReadAsync(Task.FromResult(1), StoreReadGuard.BriefTimeout)), static read => !read.IsFaulted);

        Task<int> ReadAsync(Task<int> result, TimeSpan timeout) =>
            guard.ReadAsync(_ => new ValueTask<int>(result), timeout, TestContext.Current.CancellationToken);
    }
}
