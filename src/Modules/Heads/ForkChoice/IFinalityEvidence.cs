using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>
/// A way to confirm that a source derived a block from finalized L1 blocks: rule F1 of ADR 10. That does not show that the block
/// is on the right branch, so <see cref="FinalityRule"/> applies its other conditions to every confirmed block.
/// </summary>
internal interface IFinalityEvidence
{
    /// <summary>Returns the highest block that a report confirms; or null.</summary>
    BlockId? FindConfirmed(SourceHeads report);
}
