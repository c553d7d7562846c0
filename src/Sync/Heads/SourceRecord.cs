using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>The facts about a trusted source that survive a restart.</summary>
/// <param name="Id">A hash of its URL, which may contain an API key.</param>
/// <param name="IsSupernode">True if it was ever seen to be an op-supernode.</param>
/// <param name="IsInTie">True if the chain's sources were on different branches within the last hour.</param>
/// <param name="Suspect">
/// The first unsigned safe block that it reported past a mismatched hardfork. An upgrade corrects its hardfork times, but leaves
/// that branch in its database.
/// </param>
/// <param name="IsFlapping">True if its reports have recently alternated between branches.</param>
/// <param name="MayDisagree">True if its last safe head was not known to be on one branch with those of the others.</param>
/// <param name="MismatchHeight">The activation height of a hardfork that it may have passed with a wrong time.</param>
public sealed record SourceRecord(
    string Id, bool IsSupernode = false, bool IsInTie = false, BlockId? Suspect = null, bool IsFlapping = false,
    bool MayDisagree = false, ulong? MismatchHeight = null)
{
    /// <summary>Once the height of a mismatch is finalized, the finalized head itself excludes a dead branch.</summary>
    public bool HasMismatchAbove(BlockId? finalized) => (Suspect?.Number ?? MismatchHeight) > (finalized?.Number ?? 0);
}
