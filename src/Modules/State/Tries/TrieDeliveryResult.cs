namespace OpSync.Modules.State.Tries;

/// <summary>The result of processing a received state item.</summary>
internal enum TrieDeliveryResult
{
    /// <summary>It was needed.</summary>
    Processed = 1,

    /// <summary>It was not requested or is no longer needed.</summary>
    NotRequested = 2,

    /// <summary>It was received before.</summary>
    AlreadyProcessed = 3,

    /// <summary>
    /// It has the hash that its parent references, but is invalid at that position. The root is therefore not a state root, and
    /// the sender is not at fault.
    /// </summary>
    Malformed = 4,
}
