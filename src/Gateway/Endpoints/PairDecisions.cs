using OpSync.Contracts.Nodes;

namespace OpSync.Gateway.Endpoints;

/// <summary>Makes a command the latest decision of an HA pair before it is acknowledged.</summary>
internal static class PairDecisions
{
    private const int RepeatsMax = 3;

    /// <summary>Waits until the received decisions are applied, before a command that selects nodes by their state.</summary>
    public static async Task ApplyPendingAsync(IGrainFactory grains, IEnumerable<NodeReport> nodes)
    {
        if (nodes.Any(static n => n.IsPaired)) await grains.GetPair().TryRecordDecision(nodes: [], DecisionSubject.Pause);
    }

    /// <summary>Records a command that has just been applied. Does nothing without a pair.</summary>
    /// <param name="nodes">The nodes that the command applied to; null for one that does not exist.</param>
    /// <param name="repeat">Applies the command again, if an older decision may have overwritten it.</param>
    public static async Task RecordAsync(
        IGrainFactory grains, DecisionSubject subject, IEnumerable<NodeReport?> nodes, Func<Task> repeat)
    {
        string[] names = [.. nodes.OfType<NodeReport>().Where(static n => n.IsPaired).Select(static n => n.Name)];
        if (names is []) return;

        for (int repeats = 0; !await grains.GetPair().TryRecordDecision(names, subject); repeats++)
        {
            if (repeats == RepeatsMax) throw new TimeoutException("The pair's other instance keeps changing the same nodes.");
            await repeat();
        }
    }
}
