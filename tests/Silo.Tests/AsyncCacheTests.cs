using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests;

public sealed class AsyncCacheTests
{
    private readonly FakeTime _time = new();

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public async Task Load_that_outlasts_the_age_limit_is_shared_unless_slow_loads_are_replaced(bool replaces, int expected)
    {
        AsyncCache<int> cache = new(_time) { ReplacesSlowLoads = replaces };
        TaskCompletionSource<int> slow = new();
        _ = cache.GetAsync(() => slow.Task);
        _time.Advance(cache.AgeMax);

        Task<int> second = cache.GetAsync(() => Task.FromResult(2));
        slow.SetResult(1);

        Assert.Equal(expected, await second);
    }

    [Fact]
    public async Task Expensive_result_is_reused_for_a_multiple_of_its_duration()
    {
        AsyncCache<int> cache = new(_time) { DurationFactor = 5 };
        TaskCompletionSource<int> slow = new();
        Task<int> first = cache.GetAsync(() => slow.Task);
        _time.Advance(TimeSpan.FromSeconds(2));
        slow.SetResult(1);
        await first;

        _time.Advance(TimeSpan.FromSeconds(7));
        Assert.Equal(1, await cache.GetAsync(() => Task.FromResult(2)));
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(2, await cache.GetAsync(() => Task.FromResult(2)));
    }
}
