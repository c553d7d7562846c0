using OpSync.Modules.State.Receipts;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.State.Receipts;

/// <summary>The clock is frozen, so a slot that is not granted never times out.</summary>
public sealed class DownloadSlotsTests
{
    private static readonly SlotOwner Greedy = new("greedy", IsHistory: true);
    private static readonly SlotOwner Modest = new("modest", IsHistory: true);

    private readonly FakeTime _time = new();
    private readonly DownloadSlots _slots;

    public DownloadSlotsTests() => _slots = new DownloadSlots(_time);

    [Fact]
    public void One_caller_leaves_a_slot_for_another_caller_and_all_callers_leave_one_for_the_tip()
    {
        Assert.Equal(6, Acquire(Greedy, 20).Count(static t => t.IsCompleted));
        Assert.Equal(1, Acquire(Modest, 20).Count(static t => t.IsCompleted));
        Assert.False(_slots.TryAcquireAsync(SlotOwner.Rpc).IsCompleted);
        Assert.Equal(1, Acquire(SlotOwner.Tip, 2).Count(static t => t.IsCompleted));
    }

    [Fact]
    public async Task Released_slots_go_to_the_tip_and_then_to_the_caller_that_holds_the_fewest()
    {
        Task<bool>[] greedy = Acquire(Greedy, 20);
        Task<bool>[] modest = Acquire(Modest, 20);
        Task<bool>[] tip = Acquire(SlotOwner.Tip, 2);

        _slots.Release(Greedy);
        Assert.True(await tip[1].WaitAsync(TestTime.Max, TestContext.Current.CancellationToken));
        _slots.Release(SlotOwner.Tip);
        _slots.Release(SlotOwner.Tip);
        _slots.Release(Greedy);
        _slots.Release(Greedy);

        _time.Advance(DownloadSlots.WaitMax);
        Assert.Equal(6, (await Task.WhenAll(greedy)).Count(static isGranted => isGranted));
        Assert.Equal(3, (await Task.WhenAll(modest)).Count(static isGranted => isGranted));
    }

    [Fact]
    public async Task Waiter_that_timed_out_takes_no_slot()
    {
        Task<bool>[] waiting = Acquire(Greedy, 7);
        _time.Advance(DownloadSlots.WaitMax);
        Assert.False(await waiting[6]);
        _slots.Release(Greedy);
        Assert.True(_slots.TryAcquireAsync(Greedy).IsCompleted);
    }

    private Task<bool>[] Acquire(SlotOwner owner, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => _slots.TryAcquireAsync(owner))];
}
