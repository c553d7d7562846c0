using OpSync.Sync.Storing;

namespace OpSync.Sync.Holds;

/// <summary>A period in which the holds of one kind have kept blocks that are due for pruning.</summary>
/// <param name="Since">Time of the first pass that was delayed.</param>
/// <param name="Below">The blocks below this height are due for pruning.</param>
/// <param name="ExtendedUntil">End of the hold of a long-running range, if that is after the usual limit.</param>
internal sealed record PruningDelay(DateTimeOffset Since, ulong Below, DateTimeOffset? ExtendedUntil = null)
{
    /// <summary>Returns the delay after another delayed pass. Corrects the times of a clock that was ahead.</summary>
    public static PruningDelay Continue(PruningDelay? previous, ulong below, DateTimeOffset now)
    {
        DateTimeOffset since = previous?.Since is { } began && began < now ? began : now;
        DateTimeOffset latest = now + ReadHoldPolicy.Duration;
        return new PruningDelay(since, below, previous?.ExtendedUntil > latest ? latest : previous?.ExtendedUntil);
    }

    /// <summary>Returns true if new holds of the kind that causes this delay must wait for pruning.</summary>
    public bool IsOverdue(HoldKind kind, DateTimeOffset now) =>
        now >= (ExtendedUntil - ReadHoldPolicy.DrainTime ?? Since + HoldRules.Of(kind).DelayMax);
}
