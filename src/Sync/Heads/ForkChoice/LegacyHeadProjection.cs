using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>
/// Projects a <see cref="HeadReconciler"/> onto the state used by reports and by documents of releases up to b6754b9c.
/// </summary>
public static class LegacyHeadProjection
{
    /// <summary>Adds the details needed for the status text.</summary>
    public static FollowSnapshot ToSnapshot(HeadReconciler reconciler, LegacyFollowState view)
    {
        (ChainHeads heads, BlockId? safe) = (reconciler.Heads, reconciler.Record.Inputs.Safe?.Id);
        return new FollowSnapshot(view)
        {
            Missing = heads.Missing,
            Obstacle = heads.Obstacle is { } o ? (o.Wanted, new BlockId(o.Stands.Number, o.Stands.Hash), o.Stands.Rank) : null,
            ConflictingSafe = heads.ForkChoice?.IsContradicted == true ? safe : null,
            Impossible = heads.Impossible,
            Broken = view.Backfills.Values.Where(static g => g is { Purpose: GapPurpose.Branch, IsClaim: false })
                .Select(static g => (BlockId?)g.Top).FirstOrDefault(),
        };
    }

    /// <param name="before">The state to report before the first reconcile pass, or null.</param>
    public static LegacyFollowState ToLegacyState(HeadReconciler reconciler, LegacyFollowState? before = null)
    {
        (PersistedHeadState record, ChainHeads heads) = (reconciler.Record, reconciler.Heads);
        LegacyFollowState view = new()
        {
            From = record.From,
            Depth = record.Depth,
            ChangesSeen = record.ChangesSeen,
            ContiguousHead = before?.ContiguousHead,
            Unsafe = before?.Unsafe,
            Safe = before?.Safe,
            Finalized = before?.Finalized,
        };
        foreach ((string id, Gap gap) in record.Backfills) view.Backfills[id] = gap;
        view.Reorgs.AddRange(record.Reorgs);
        if (heads.ForkChoice is not { } choice) return view;

        (view.ContiguousHead, view.Unsafe, view.Safe, view.Finalized) =
            (heads.ContiguousHead, heads.Unsafe, heads.Safe, heads.Finalized);
        view.Signed = choice.Signed;
        view.Refused = choice.Rejected;
        if (choice.Divergence is { IsConfirmedConflict: true } divergence)
        {
            ulong common = divergence.CommonAncestor?.Number ?? 0;
            view.Dispute = new SourceDispute(
                divergence.FirstDivergent?.Number ?? common + 1, common, heads.Unsafe?.Since ?? default);
        }

        return view;
    }
}
