namespace OpSync.Modules.Fleet.Driving;

/// <summary>How long a step may wait for the block store.</summary>
internal enum StoreAccess
{
    /// <summary>The node cannot advance without the store, so a slow read is awaited.</summary>
    Normal,

    /// <summary>The next block may arrive by gossip at any time, so a slow read fails the step.</summary>
    Brief,

    /// <summary>The step belongs to the tip path and does not read the store.</summary>
    None,
}
