using System.Net;
using OpSync.Gateway.Security;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Security;

/// <summary>A budget that is shared fairly between callers.</summary>
public sealed class CallerBudgetTests
{
    private static readonly Caller Greedy = new(1), s_modest = new(2);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Budget_serves_another_caller_before_the_rest_of_one_callers_queue()
    {
        CallerBudget gate = new(2, 2);
        IDisposable[] held = [await gate.TakeAsync(Greedy, 1, Token), await gate.TakeAsync(Greedy, 1, Token)];
        List<Task<CallerBudget.Lease>> waiting =
            [.. Enumerable.Range(0, 64).Select(_ => gate.TakeAsync(Greedy, 1, Token).AsTask())];
        Task<CallerBudget.Lease> other = gate.TakeAsync(s_modest, 1, Token).AsTask();

        held[0].Dispose();   // the first waiting caller is served
        (await waiting[0]).Dispose();   // then the other caller

        using IDisposable place = await other;
        Assert.NotNull(place);
        Assert.All(waiting.Skip(1), static w => Assert.False(w.IsCompleted));
        held[1].Dispose();
        foreach (Task<CallerBudget.Lease> one in waiting.Skip(1)) (await one).Dispose();
        Assert.Equal(1, gate.Used);
    }

    [Fact]
    public async Task Budget_reserves_slots_beyond_one_callers_limit_for_others()
    {
        CallerBudget gate = new(3, 2);
        using IDisposable first = await gate.TakeAsync(Greedy, 1, Token), second = await gate.TakeAsync(Greedy, 1, Token);
        Task<CallerBudget.Lease> third = gate.TakeAsync(Greedy, 1, Token).AsTask();
        Assert.False(third.IsCompleted);

        using IDisposable other = await gate.TakeAsync(s_modest, 1, Token);
        Assert.Equal(3, gate.Used);
        other.Dispose();
        other.Dispose();   // disposing twice has no effect
        Assert.Equal(2, gate.Used);
        Assert.False(third.IsCompleted);
        first.Dispose();
        (await third).Dispose();
        Assert.Equal(1, gate.Used);
    }

    [Fact]
    public async Task Budget_grants_nothing_to_a_timed_out_or_canceled_waiter()
    {
        FakeTime time = new();
        CallerBudget gate = new(1, 1);
        ValueTask<CallerBudget.Lease?> EnterAsync(CancellationToken aborted) =>
            gate.TakeAsync(s_modest, 1, TimeSpan.FromSeconds(5), time, aborted);
        IDisposable held = await gate.TakeAsync(Greedy, 1, Token);
        using CancellationTokenSource gone = new();
        Task<CallerBudget.Lease?> left = EnterAsync(gone.Token).AsTask(), late = EnterAsync(Token).AsTask();
        await gone.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => left);

        time.Advance(TimeSpan.FromSeconds(5));
        Assert.Null(await late);
        held.Dispose();
        Assert.Equal(0, gate.Used);
        using IDisposable? place = await EnterAsync(Token);
        Assert.NotNull(place);
    }

    [Fact]
    public async Task Small_reservation_succeeds_while_a_large_one_waits_and_usage_returns_to_zero()
    {
        CallerBudget bytes = new(10, 8);
        Assert.True(bytes.TryTake(Greedy, 8));
        Task<CallerBudget.Lease> large = bytes.TakeAsync(s_modest, 100, Token).AsTask();   // clamped to 8
        Assert.Equal((false, false, true), (large.IsCompleted, bytes.TryTake(Greedy, 1), bytes.TryTake(s_modest, 2)));
        bytes.Return(Greedy, 8);
        Assert.False(large.IsCompleted);
        bytes.Return(s_modest, 2);
        Assert.Equal((8L, 8L, 8L), ((await large).Amount, bytes.Used, bytes.HeldBy(s_modest)));
        (await large).Dispose();
        Assert.Equal((0L, 0L, 10L), (bytes.Used, bytes.HeldBy(s_modest), bytes.Peak));
    }

    [Fact]
    public async Task Few_callers_that_never_release_leave_capacity_for_others()
    {
        const long page = 512 << 10;
        GatewayLimits limits = new();
        CallerBudget bytes = new(limits.BlockBytesMax, limits.CallerBlockBytesMax);
        for (int greedy = 1; greedy <= 4; greedy++)
        {
            while (bytes.TryTake(new Caller(greedy), page))
            {
            }
        }

        for (int modest = 5; modest <= 8; modest++)
            Assert.True(bytes.TryTake(new Caller(modest), page), $"Caller {modest} gets nothing.");
        Task<CallerBudget.Lease> waiting = bytes.TakeAsync(new Caller(1), page, Token).AsTask();
        Assert.False(waiting.IsCompleted);
        bytes.Return(new Caller(1), 32 * page);
        (await waiting).Dispose();
    }

    [Fact]
    public void Addresses_in_one_IPv6_subnet_are_one_caller_as_are_an_IPv4_address_and_its_mapped_form()
    {
        Assert.Equal(Of("2001:db8::1"), Of("2001:db8::ffff:1"));
        Assert.NotEqual(Of("2001:db8::1"), Of("2001:db8:0:1::1"));
        Assert.Equal(Of("10.0.0.1"), Of("::ffff:10.0.0.1"));

        static Caller Of(string address)
        {
            Microsoft.AspNetCore.Http.DefaultHttpContext context = new();
            context.Connection.RemoteIpAddress = IPAddress.Parse(address);
            return Caller.Of(context);
        }
    }
}
