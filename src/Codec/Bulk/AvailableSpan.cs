namespace OpSync.Codec.Bulk;

/// <summary>A run of heights that a peer holds.</summary>
public readonly record struct AvailableSpan(ulong First, ulong Last);
