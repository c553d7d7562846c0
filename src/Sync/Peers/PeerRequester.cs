namespace OpSync.Sync.Peers;

/// <summary>On whose behalf a peer is asked.</summary>
/// <param name="Id">The range, unique over all chains.</param>
/// <param name="Priority">Greater is more urgent; each step is worth four times the share, two steps up or down at most, but for
/// <see cref="LowestPriority"/>.</param>
public readonly record struct PeerRequester(string Id, int Priority = 0)
{
    /// <summary>Priorities up to here are of those who ask in vain: they get what the others leave.</summary>
    public const int LowestPriority = -1_000_000;

    /// <summary>True for one who asks in vain.</summary>
    public bool IsUnproductive => Priority <= LowestPriority;

    /// <summary>The priority of who gets nothing, or has got nothing yet. Its first request counts as urgent as it would be
    /// otherwise.</summary>
    public static int UnproductivePriority(int priority) =>
        LowestPriority - FairShare.PriorityMax + Math.Clamp(priority, -FairShare.PriorityMax, FairShare.PriorityMax);

    /// <summary>For callers that share with nobody.</summary>
    public static PeerRequester Sole => new("");
}
