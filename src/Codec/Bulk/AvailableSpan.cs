namespace OpSync.Codec.Bulk;

/// <summary>A contiguous range of heights that a peer stores.</summary>
public readonly record struct AvailableSpan(ulong First, ulong Last);
