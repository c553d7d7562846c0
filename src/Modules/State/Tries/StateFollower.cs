using OpSync.Codec.OpStack;

namespace OpSync.Modules.State.Tries;

/// <summary>Decides which states a chain retains in addition to its blocks.</summary>
/// <remarks>
/// OpSync instances fetch states from each other, so all must select the same ones: the states of the safe blocks whose numbers
/// are multiples of <see cref="IntervalOf"/>.
/// <code>
///           ┌──────── window ────────┐
/// ──┬───────┬───────┬───────┬────────┬───── safe
///  640     768     896     1024     1152
/// </code>
/// An instance that has the state of 1152 still has the others in the window, so a fetch of any of them can expect to find a
/// source. When its state drops out of the window, the fetch moves to the latest one.
/// </remarks>
internal static class StateFollower
{
    /// <summary>Minimum number of blocks between followed states.</summary>
    public const ulong Interval = 128;

    /// <summary>Minimum time between followed states, because a fetch takes no less time on a fast chain.</summary>
    private static readonly TimeSpan IntervalTime = TimeSpan.FromMinutes(2);

    /// <summary>Number of latest followed states that every instance retains.</summary>
    public const int Window = 4;

    /// <summary>
    /// At this number of states, all but the latest are pruned. Pruning is batched because each run scans the entire store.
    /// </summary>
    public const int KeptMax = 2 * Window;

    /// <summary>Blocks from one followed state to the next: a multiple of <see cref="Interval"/>.</summary>
    public static ulong IntervalOf(ChainSpec chain, ulong safe) =>
        Interval * Math.Max(1, (chain.BlocksIn(IntervalTime, safe) + Interval - 1) / Interval);

    /// <summary>Returns the heights in the window, the latest first.</summary>
    /// <param name="safe">Height of the safe head.</param>
    /// <param name="interval">Blocks between followed states.</param>
    public static IEnumerable<ulong> Heights(ulong safe, ulong interval = Interval)
    {
        ulong newest = safe - (safe % interval);
        for (ulong i = 0; i < Window && newest > i * interval; i++) yield return newest - (i * interval);
    }

    /// <summary>Chooses the state to fetch.</summary>
    /// <param name="heights">
    /// The <see cref="Heights"/> whose blocks are stored, because the state root comes from the header.
    /// </param>
    /// <param name="done">The latest followed state that is complete or was abandoned; 0 if there is none.</param>
    /// <param name="running">The state that is being fetched, or null.</param>
    /// <param name="isLost">True if no data source has that state.</param>
    /// <returns>Null for no change. If the running state is returned, it must be requested again.</returns>
    public static ulong? Choose(IEnumerable<ulong> heights, ulong done, ulong? running, bool isLost)
    {
        ulong[] wanted = [.. heights.Where(h => h > done)];
        if (wanted.Length == 0) return null;
        if (running is not { } current) return wanted[0];

        // The data sources may be behind, so try the older states one after another.
        if (isLost) return Array.Find(wanted, h => h < current) is > 0 and ulong older ? older : wanted[0];
        return current < wanted[^1] ? wanted[0] : null;
    }
}
