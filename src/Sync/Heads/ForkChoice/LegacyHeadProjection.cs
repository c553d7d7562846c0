using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>
/// What a <see cref="HeadReconciler"/> knows, in the words of the versions before it: reports, and documents that these can
/// read.
/// </summary>
public static class LegacyHeadProjection
{
    /// <summary>The same with what people are told besides.</summary>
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

    /// <param name="before">What was known before the first look; null for nothing.</param>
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
        if (choice.Divergence is { IsDispute: true } divergence)
        {
            ulong common = divergence.CommonAncestor?.Number ?? 0;
            view.Dispute = new SourceDispute(
                divergence.FirstDivergent?.Number ?? common + 1, common, heads.Unsafe?.Since ?? default);
        }

        return view;
    }
}
