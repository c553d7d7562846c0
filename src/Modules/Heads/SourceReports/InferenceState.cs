using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.SourceReports;

/// <summary>
/// The state of one source's <see cref="SourceClaimTracker"/>, for a reload or a move to another silo. It has no instants,
/// because the other silo has another clock.
/// </summary>
/// <param name="Candidates">The blocks that the source has reported as finalized, ascending.</param>
/// <param name="LastAdvance">The last of them below the first safe head, or null.</param>
/// <param name="LastAdvanceL1Time">Unix time of finalized L1 when that block was reported.</param>
internal sealed record InferenceState(
    SavedCandidate[] Candidates, ulong? FirstSafe, BlockId? LastAdvance, ulong LastAdvanceL1Time, SavedSafeHead[] SafeHeads,
    PendingConfirmation[] Confirmations);

/// <summary>A block that a source has reported as finalized.</summary>
internal sealed record SavedCandidate(L2BlockRef Block, bool IsConfirmed, bool HasBatchAbove);

/// <summary>A safe head that a source has not finalized yet.</summary>
/// <param name="SeenFor">The time between its first and its last report.</param>
internal sealed record SavedSafeHead(BlockId Block, ulong FirstTime, ulong L1FinalizedTime, ulong? DerivedAt, TimeSpan SeenFor);

/// <summary>The source's finalized blocks up to a height are confirmed once finalized L1 has reached a Unix time.</summary>
/// <param name="NeedsBatchAbove">True if the block at that height also needs a higher safe head.</param>
/// <param name="IsProvisional">True if it rests on a higher safe head, which may still turn out to be a mark.</param>
internal sealed record PendingConfirmation(ulong Height, ulong L1Time, bool NeedsBatchAbove = false, bool IsProvisional = false);
