namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>A deliberate bug in a link or a store. Most are named after the guarantee that they break.</summary>
internal enum Sabotage
{
    None,

    /// <summary>The Engine API link sends the safe head as finalized.</summary>
    G1,

    /// <summary>The Engine API link omits the safe and finalized heads.</summary>
    G2,

    /// <summary>The Engine API link sometimes sends the finalized head as safe.</summary>
    G3,

    /// <summary>The link to the users' port hides its failures.</summary>
    G4,

    /// <summary>The health route ignores <c>failOpen</c>.</summary>
    G5,

    /// <summary>The rolling restart's route replaces <c>--min-available</c> with 1.</summary>
    G6,

    /// <summary>The configuration parser ignores the driver <c>observe</c> of a client that has an Engine API.</summary>
    G7,

    /// <summary>The store loses the drains when OpSync stops.</summary>
    G8,

    /// <summary>The link to the source hides its failures.</summary>
    G9,

    /// <summary>The link of a pair drops the announcement of a graceful stop.</summary>
    G10,

    /// <summary>The link to the users' port never recovers from a failure.</summary>
    G11,

    /// <summary>The route of the node list caches its response forever.</summary>
    G12,

    /// <summary>The store fails for every chain while one chain's blocks are unavailable.</summary>
    G13,

    /// <summary>The Engine API link sends the head as safe.</summary>
    Driver,

    /// <summary>The link to a source caches everything in its status but the unsafe head.</summary>
    CachedStatus,
}
