using OpSync.Sync.Storing;

namespace OpSync.Sync.Holds;

/// <summary>The limits of a kind of hold. Within them, a hold lasts as long as its <see cref="HoldKind"/> says.</summary>
/// <param name="Strongest">The most urgent mode of pruning that respects the hold.</param>
/// <param name="IdleMax">While others wait, a holder that stores nothing for this long loses its hold; null for never.</param>
/// <param name="DelayMax">
/// Once holds of this kind together have delayed pruning for this long, it is overdue, and new ones wait for it. Overlapping
/// holds would otherwise stop pruning forever. Null for no limit.
/// </param>
internal readonly record struct HoldRules(PruningMode Strongest, TimeSpan? IdleMax = null, TimeSpan? DelayMax = null)
{
    public static HoldRules Of(HoldKind kind) => kind switch
    {
        // Everything else can be requested again, but a node would be stranded.
        HoldKind.Node => new(PruningMode.FullDisk),

        // The proof fetches pruned blocks again. A manual prune causes that only once.
        HoldKind.Finality => new(PruningMode.Automatic),
        HoldKind.StateSync => new(PruningMode.Manual),
        HoldKind.OwnRange => new(PruningMode.Manual),
        HoldKind.PostedRange => new(PruningMode.Manual, IdleMax: TimeSpan.FromMinutes(2)),
        HoldKind.CompletedRange => new(PruningMode.Automatic, DelayMax: ReadHoldPolicy.DelayMax - ReadHoldPolicy.DrainTime),
        HoldKind.Chunk => new(PruningMode.Automatic, IdleMax: TimeSpan.FromMinutes(2), DelayMax: TimeSpan.FromMinutes(10)),
    };
}

/// <summary>The occasions for pruning, in ascending urgency. A forced manual prune respects no hold.</summary>
internal enum PruningMode
{
    /// <summary>The retention policy applies.</summary>
    Automatic,

    /// <summary>An operator deletes blocks.</summary>
    Manual,

    /// <summary>The retention policy applies on a full disk, which stops the whole instance.</summary>
    FullDisk,
}

internal static class PruningModeExtensions
{
    public static bool Respects(this PruningMode mode, HoldKind kind) => mode <= HoldRules.Of(kind).Strongest;
}
