using OpSync.Contracts.Nodes;

namespace OpSync.Gateway.Views;

/// <summary>Waits until the other instance of an HA pair has applied a pause.</summary>
internal static class PauseConfirmation
{
    /// <summary>Twice the time for one replication round and one poll.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(6);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Returns the node's report once its pause is confirmed, or after the timeout.</summary>
    public static async Task<NodeReport> WaitAsync(NodeReport node, IGrainFactory grains, TimeProvider time)
    {
        long startedAt = time.GetTimestamp();
        while (node.IsPauseConfirmed == false && time.GetElapsedTime(startedAt) < WaitMax)
        {
            await Task.Delay(CheckInterval, time);
            if (await grains.GetNode(node.Name).GetReport() is not { } current) break;
            node = current with { Serving = node.Serving };
        }

        return node;
    }
}
