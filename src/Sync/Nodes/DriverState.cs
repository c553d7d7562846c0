namespace OpSync.Sync.Nodes;

/// <summary>The state of an <see cref="EngineDriver"/>. A transition replaces the state, and with it the state's data.</summary>
internal abstract record DriverState
{
    private DriverState()
    {
    }

    /// <summary>Neither a search nor EL sync is running.</summary>
    public sealed record Unknown : DriverState;

    /// <summary>The driver compares the client's blocks with the stored chain.</summary>
    public sealed record Locating(CommonAncestorSearch Search) : DriverState;

    /// <summary>The client downloads blocks from its own peers.</summary>
    public sealed record ElSync(ElSyncTracker Tracker) : DriverState;
}
