namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The ranges that backfill blocks for a <see cref="HeadReconciler"/>. They survive a restart.</summary>
internal interface IBackfillRanges
{
    /// <summary>
    /// Posts a range, or returns the open one for the same blocks. It replaces the previous range with the same purpose.
    /// </summary>
    /// <returns>The range and its gap, which may be the lower part of a long one. Null if the request was rejected.</returns>
    ValueTask<(string Id, Gap Gap)?> PostAsync(Gap gap);

    /// <summary>Returns the progress of a range.</summary>
    ValueTask<BackfillProgress> FindAsync(string rangeId);

    /// <summary>Cancels a range. Has no effect on one that has ended.</summary>
    ValueTask EndAsync(string rangeId);
}

/// <summary>The progress of a backfill range.</summary>
/// <param name="IsOver">True if it has ended or is unknown.</param>
/// <param name="Stored">Blocks that it has stored.</param>
/// <param name="IsStuck">True if no peer serves its next block.</param>
internal readonly record struct BackfillProgress(bool IsOver, ulong Stored, bool IsStuck);
