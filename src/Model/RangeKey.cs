namespace OpSync.Model;

/// <summary>Identifies a range of a chain and its generation. Messages for an earlier generation are ignored.</summary>
/// <param name="RangeId">ID of the range within the chain.</param>
/// <param name="Generation">Incremented by a conditional write on each activation of the range.</param>
public readonly record struct RangeKey(ulong ChainId, string RangeId, long Generation);
