namespace OpSync.Sync.Holds;

/// <summary>Keeps the blocks from a height upward from pruning, which deletes only the blocks below a height.</summary>
/// <param name="Holder">Human-readable description of the holder.</param>
/// <param name="RangeId">The open range that is the holder, or null.</param>
internal sealed record Hold(ulong First, HoldKind Kind, string Holder, string? RangeId = null)
{
    public static Hold OfRange(string id, RangeKind kind, BlockRange heights) =>
        new(heights.First, kind.Rules.Hold, $"the open range {heights.First} to {heights.Last}", id);
}
