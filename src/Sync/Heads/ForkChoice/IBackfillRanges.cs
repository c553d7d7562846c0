namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>The ranges that fetch what a <see cref="HeadReconciler"/> misses. They outlive the process.</summary>
public interface IBackfillRanges
{
    /// <summary>Has blocks fetched. If a range for the same blocks is open, that is it. A wish has one range: a new one ends the
    /// former one.</summary>
    /// <returns>The range, and what it fetches: of a long gap it may be the lower part. Null if it was refused.</returns>
    ValueTask<(string Id, Gap Gap)?> PostAsync(Gap gap);

    /// <summary>How a range stands.</summary>
    ValueTask<BackfillProgress> FindAsync(string rangeId);

    /// <summary>Ends a range. One that has ended already stays as it is.</summary>
    ValueTask EndAsync(string rangeId);
}

/// <summary>How a range stands that fetches blocks.</summary>
/// <param name="IsOver">True if it has ended, or nobody remembers it.</param>
/// <param name="Stored">Blocks that it has stored.</param>
/// <param name="IsStuck">True if nobody gives what it wants.</param>
public readonly record struct BackfillProgress(bool IsOver, ulong Stored, bool IsStuck);
