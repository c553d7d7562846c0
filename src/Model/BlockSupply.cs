namespace OpSync.Model;

/// <summary>The blocks with which an instance could advance an execution client, in ascending order of usefulness.</summary>
public enum BlockSupply : byte
{
    /// <summary>It has no block that the client lacks and would accept.</summary>
    None = 0,

    /// <summary>It cannot read its store, or no source or gossip confirms its blocks, so it may have missed a reorg.</summary>
    Unconfirmed = 1,

    /// <summary>Its chain replaces the client's head, but is no longer than the client's.</summary>
    OtherBranch = 2,

    /// <summary>It has later blocks, and would have to backfill the next one.</summary>
    AfterBackfill = 3,

    /// <summary>It has the client's next block.</summary>
    NextBlock = 4,
}
