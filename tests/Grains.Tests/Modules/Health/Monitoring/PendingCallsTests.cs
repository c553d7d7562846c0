using OpSync.Contracts;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Monitoring;

public sealed class PendingCallsTests
{
    [Fact]
    public async Task Next_call_starts_after_the_pending_one_and_does_not_return_its_result()
    {
        PendingCalls calls = new();
        TaskCompletionSource<string> earlier = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<string> pending = calls.JoinOrStartAsync(1, () => earlier.Task);

        Task<string> next = calls.JoinNextAsync(1, static () => Task.FromResult("new"));

        Assert.False(next.IsCompleted);
        earlier.SetResult("old");
        Assert.Equal(("old", "new"), (await pending, await next));
    }
}
