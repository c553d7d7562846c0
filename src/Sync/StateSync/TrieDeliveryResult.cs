namespace OpSync.Sync.StateSync;

/// <summary>What became of a piece of state that arrived.</summary>
public enum TrieDeliveryResult
{
    /// <summary>It was needed.</summary>
    Processed = 1,

    /// <summary>Nobody asked for it, or it is not needed any more.</summary>
    NotRequested = 2,

    /// <summary>It came before.</summary>
    AlreadyProcessed = 3,

    /// <summary>It has the hash that its parent names, and is nothing that belongs there. So the root is no state root, and
    /// nobody who sent it is at fault.</summary>
    Malformed = 4,
}
