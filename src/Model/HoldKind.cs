namespace OpSync.Model;

/// <summary>Everything that may keep blocks from pruning.</summary>
public enum HoldKind : byte
{
    /// <summary>A node holds the blocks above its head until it has them, or has been unavailable for 3 days.</summary>
    Node = 0,

    /// <summary>The finality proof holds the blocks that it has not proven yet.</summary>
    Finality = 1,

    /// <summary>A state sync holds its block while it runs.</summary>
    StateSync = 2,

    /// <summary>A range of OpSync itself holds its blocks while it is open.</summary>
    OwnRange = 3,

    /// <summary>A posted range holds its blocks while it is open, unless it is idle while streams wait for pruning.</summary>
    PostedRange = 4,

    /// <summary>A posted range that has completed holds its blocks for up to 30 minutes, so that they can be read.</summary>
    CompletedRange = 5,

    /// <summary>A chunk holds its blocks until its streams have read them, or their leases have expired.</summary>
    Chunk = 6,
}
