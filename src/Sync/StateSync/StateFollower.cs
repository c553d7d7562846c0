using OpSync.Codec.OpStack;

namespace OpSync.Sync.StateSync;

/// <summary>Decides which states a chain keeps beside its blocks.</summary>
/// <remarks>
/// Services fetch states from one another, so all of them must want the same ones: those of the safe blocks whose numbers are
/// multiples of <see cref="IntervalOf"/>.
/// <code>
///           ┌──────── window ────────┐
/// ──┬───────┬───────┬───────┬────────┬───── safe
///  640     768     896     1024     1152
/// </code>
/// Whoever has the state of 1152 still has the others of the window, so a fetch of one of these may count on others. When it
/// falls out of the window, it moves to the newest.
/// </remarks>
public static class StateFollower
{
    /// <summary>Blocks from one followed state to the next, at least.</summary>
    public const ulong Interval = 128;

    /// <summary>Time from one followed state to the next, at least: a fetch takes as long on a fast chain.</summary>
    private static readonly TimeSpan IntervalTime = TimeSpan.FromMinutes(2);

    /// <summary>Newest followed states that everybody keeps.</summary>
    public const int Window = 4;

    /// <summary>Once there are so many, all but the newest are forgotten. That is not done for each one, because every deletion
    /// looks at all that is stored.</summary>
    public const int KeptMax = 2 * Window;

    /// <summary>Blocks from one followed state to the next: a multiple of <see cref="Interval"/>.</summary>
    public static ulong IntervalOf(ChainSpec chain, ulong safe) =>
        Interval * Math.Max(1, (chain.BlocksIn(IntervalTime, safe) + Interval - 1) / Interval);

    /// <summary>The heights of the window, the newest first.</summary>
    /// <param name="safe">The newest safe block.</param>
    /// <param name="interval">Blocks from one to the next.</param>
    public static IEnumerable<ulong> Heights(ulong safe, ulong interval = Interval)
    {
        ulong newest = safe - (safe % interval);
        for (ulong i = 0; i < Window && newest > i * interval; i++) yield return newest - (i * interval);
    }

    /// <summary>Chooses the state to fetch.</summary>
    /// <param name="heights">Those of the <see cref="Heights"/> whose blocks are stored: a header tells the state root.</param>
    /// <param name="done">The newest followed state that is here, or was given up; 0 if there is none.</param>
    /// <param name="running">The state that is being fetched, or null.</param>
    /// <param name="isLost">True if no source has that one.</param>
    /// <returns>Null to leave everything as it is. If the running one is given, it is to be asked for again.</returns>
    public static ulong? Choose(IEnumerable<ulong> heights, ulong done, ulong? running, bool isLost)
    {
        ulong[] wanted = [.. heights.Where(h => h > done)];
        if (wanted.Length == 0) return null;
        if (running is not { } current) return wanted[0];

        // Whoever gives states may be behind, so the older ones are tried in turn.
        if (isLost) return Array.Find(wanted, h => h < current) is > 0 and ulong older ? older : wanted[0];
        return current < wanted[^1] ? wanted[0] : null;
    }
}
