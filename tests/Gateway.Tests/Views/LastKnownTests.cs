using OpSync.Gateway.Problems;
using OpSync.Gateway.Views;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Views;

public sealed class LastKnownTests
{
    private readonly FakeTime _time = new();

    [Fact]
    public async Task Late_call_returns_the_last_value_with_its_age_and_shortens_the_next_wait()
    {
        LastKnown<int> known = LastKnown.ForStatus<int>(_time, new Outages(_time));
        await Assert.ThrowsAsync<TimeoutException>(HangAsync);
        Assert.Equal(new Reading<int>(1), await known.ReadAsync(static () => Task.FromResult(1)));
        Assert.Equal(new Reading<int>(1, TimeSpan.FromSeconds(3)), await HangAsync());
        Assert.Equal(new Reading<int>(1, TimeSpan.FromSeconds(3.5)), await HangAsync());

        Task<Reading<int>> HangAsync()
        {
            Task<Reading<int>> reading = known.ReadAsync(static () => new TaskCompletionSource<int>().Task);
            _time.AdvanceToNext();
            return reading;
        }
    }

    [Fact]
    public async Task Wait_is_short_during_an_outage_although_the_previous_call_succeeded()
    {
        Outages outages = new(_time);
        outages.Record(UnavailableComponent.Database);
        outages.Record(UnavailableComponent.Database);
        LastKnown<int> known = LastKnown.ForStatus<int>(_time, outages);
        await known.ReadAsync(static () => Task.FromResult(1));

        Task<Reading<int>> reading = known.ReadAsync(static () => new TaskCompletionSource<int>().Task);
        _time.AdvanceToNext();

        Assert.Equal(new Reading<int>(1, TimeSpan.FromSeconds(0.5)), await reading);
    }

    [Fact]
    public async Task Response_to_an_earlier_call_does_not_replace_that_to_a_later_one()
    {
        LastKnown<int> known = LastKnown.ForStatus<int>(_time, new Outages(_time));
        TaskCompletionSource<int> slow = new();
        Task<Reading<int>> first = known.ReadAsync(() => slow.Task);
        _time.Advance(TimeSpan.FromSeconds(1));
        await known.ReadAsync(static () => Task.FromResult(2));
        slow.SetResult(1);
        await first;

        Assert.Equal(2, (await known.ReadAsync(static () => Task.FromException<int>(new IOException()))).Value);
    }
}
