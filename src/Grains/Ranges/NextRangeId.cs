namespace OpSync.Grains.Ranges;

/// <summary>
/// Generates a unique range id. This is the only source of randomness in the range grains, so a simulation can replace it to be
/// deterministic.
/// </summary>
public delegate string NextRangeId();
