namespace OpSync.Modules.Fleet.Driving;

/// <summary>Determines how long a payload or a forkchoice update waits for its response while the node is alive.</summary>
/// <remarks>
/// A lost response looks like a slow call, and a node finishes a call that was abandoned. The waits therefore double with each
/// retry: the first loss costs seconds, and work of 5 minutes gets 6 calls.
/// </remarks>
/// <param name="Retries">Number of preceding writes that got no response.</param>
/// <param name="Waited">Time since the first of those began.</param>
/// <param name="ReorgDepth">Number of blocks that the client must replace.</param>
internal readonly record struct WriteAttempt(int Retries, TimeSpan Waited = default, ulong ReorgDepth = 0)
{
    private static readonly TimeSpan FirstEffectDelay = TimeSpan.FromSeconds(5);

    /// <summary>Leaves time for the retry within the 10 s for which a pair may let a client stall.</summary>
    private static readonly TimeSpan FirstTimeout = TimeSpan.FromSeconds(8);

    private static readonly TimeSpan TimeoutMax = TimeSpan.FromMinutes(30);

    /// <summary>A client has taken 298 s for a reorg of 1,500 blocks, and a retry made that slower.</summary>
    private static readonly TimeSpan TimePerReorgedBlock = TimeSpan.FromMilliseconds(500);

    /// <summary>Time after which the call ends if the client shows its effect.</summary>
    /// <remarks>It grows too, because a client can show a block that it is still executing.</remarks>
    public TimeSpan EffectDelay => Grow(FirstEffectDelay);

    /// <summary>Time after which the call ends in any case, because not every effect is visible.</summary>
    public TimeSpan Timeout => Grow(FirstTimeout + (ReorgDepth * TimePerReorgedBlock));

    private TimeSpan Grow(TimeSpan first) =>
        TimeSpan.FromSeconds(Math.Min(first.TotalSeconds * Math.Pow(2, Retries), TimeoutMax.TotalSeconds));
}
