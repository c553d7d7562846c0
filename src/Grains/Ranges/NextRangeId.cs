namespace OpSync.Grains.Ranges;

/// <summary>Gives a name that no range has had. It is the only chance in the grains of ranges, so a simulation can repeat
/// them.</summary>
public delegate string NextRangeId();
