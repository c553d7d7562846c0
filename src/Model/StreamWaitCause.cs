namespace OpSync.Model;

/// <summary>The reason why a stream waits for a chunk.</summary>
public enum StreamWaitCause : byte
{
    /// <summary>The chunk is being fetched.</summary>
    Fetching = 0,

    /// <summary>The chain or the caller has as many chunks as it may have.</summary>
    Limit = 1,

    /// <summary>Blocks below the retention limit must be pruned first.</summary>
    Pruning = 2,

    /// <summary>Neither a trusted source nor the chain has an anchor that the stream accepts.</summary>
    Anchor = 3,
}
