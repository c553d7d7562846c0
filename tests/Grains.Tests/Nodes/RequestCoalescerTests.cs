using OpSync.Grains.Nodes;
using Xunit;

namespace OpSync.Grains.Tests.Nodes;

public sealed class RequestCoalescerTests
{
    [Fact]
    public async Task Who_asks_while_an_answer_is_under_way_shares_the_next_one()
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
