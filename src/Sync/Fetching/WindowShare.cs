namespace OpSync.Sync.Fetching;

/// <summary>How much one range may request ahead of its cursor.</summary>
/// <param name="Bytes">Bytes quarantined or expected.</param>
/// <param name="Blocks">Heights from the top of its window.</param>
public readonly record struct WindowShare(long Bytes, int Blocks);
