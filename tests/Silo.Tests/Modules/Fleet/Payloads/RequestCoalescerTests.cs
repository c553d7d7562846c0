using OpSync.Modules.Fleet.Payloads;
using Xunit;

namespace OpSync.Silo.Tests.Modules.Fleet.Payloads;

public sealed class RequestCoalescerTests
{
    [Fact]
    public async Task Callers_that_arrive_during_a_request_share_the_next_request()
    {
        List<TaskCompletionSource<int>> asked = [];
        using SemaphoreSlim begun = new(0);
        RequestCoalescer<int> ask = new(() =>
        {
            asked.Add(new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously));
            begun.Release();
            return asked[^1].Task;
        });

        Task<int> first = ask.RequestAsync();
        await begun.WaitAsync(TestContext.Current.CancellationToken);
        Task<int>[] later = [.. Enumerable.Range(0, 9).Select(_ => ask.RequestAsync())];
        asked[0].SetException(new IOException("It was not there."));
        await Assert.ThrowsAsync<IOException>(() => first);
        await begun.WaitAsync(TestContext.Current.CancellationToken);
        asked[1].SetResult(1);

        Assert.All(await Task.WhenAll(later), static n => Assert.Equal(1, n));
        Assert.Equal(2, asked.Count);
    }
}
