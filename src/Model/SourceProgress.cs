namespace OpSync.Model;

/// <summary>How far one trusted source has derived, according to all of its recent reports.</summary>
/// <param name="Weight">Its share of the vote.</param>
/// <param name="Height">The highest block that it has derived from L1, whether or not interop has verified it.</param>
/// <param name="ReadBefore">It has derived from every L1 block before this Unix time; null if it reports no L1 position.</param>
/// <param name="NeedsTimeout">True if its L1 position is missing, or may be its L1 head instead of that of derivation.</param>
/// <param name="IsDiverged">True if it is on another branch.</param>
public readonly record struct SourceProgress(int Weight, ulong Height, ulong? ReadBefore, bool NeedsTimeout, bool IsDiverged);
