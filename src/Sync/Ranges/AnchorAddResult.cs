namespace OpSync.Sync.Ranges;

/// <summary>The result of adding an anchor.</summary>
public enum AnchorAddResult
{
    /// <summary>The anchor is new and was added.</summary>
    Added,

    /// <summary>The same hash was already present, and has the higher of the two ranks.</summary>
    Confirmed,

    /// <summary>The anchor replaced a different hash of lower rank. The conflict must be reported.</summary>
    Repointed,

    /// <summary>Rejected: the height has a different hash of equal or higher rank. The conflict must be reported.</summary>
    Contradicted,

    /// <summary>Rejected: the set is full of anchors with a higher rank or height.</summary>
    Full,
}
