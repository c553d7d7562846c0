using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Sends a second poll of a client's heads if the first one has no response after half of its timeout.</summary>
/// <remarks>
/// A poll that was sent during an outage of the link can hang after the link has returned. An instance of a partitioned HA pair
/// then still withholds the safe and finalized heads for 20 s, so it cannot also wait for that timeout.
/// </remarks>
internal static class HedgedPoll
{
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(5);

    /// <param name="ownWaits">Measures the first poll.</param>
    public static async Task<NodeStepResult> RunAsync(
        NodeServices silo, NodeAddress node, NodeStep.GetHeads poll, OwnWaitTimer ownWaits, CancellationToken stop)
    {
        using CancellationTokenSource calls = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task<NodeStepResult> first = silo.Links.DoAsync(node, poll, ownWaits, calls.Token);
        await first.WaitAtMostAsync(Delay, silo.Time, stop);
        if (first.IsCompleted || stop.IsCancellationRequested) return await first;

        Task<NodeStepResult> second = silo.Links.DoAsync(node, poll, calls.Token);
        try
        {
            // A slow client may still respond to the first poll after it has refused the second.
            Task<NodeStepResult> earlier = await Task.WhenAny(first, second);
            return await earlier is NodeStepResult.HeadsReported heads ? heads : await first;
        }
        finally
        {
            first.Ignore();
            second.Ignore();
            CancelInline(calls);
        }
    }

    /// <summary>An asynchronous cancellation would run on the thread pool, which the simulation cannot order.</summary>
    private static void CancelInline(CancellationTokenSource calls) => calls.Cancel();
}
