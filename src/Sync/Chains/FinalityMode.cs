namespace OpSync.Sync.Chains;

/// <summary>The evidence that is required to finalize a block.</summary>
public enum FinalityMode
{
    /// <summary>The sources claim the block, parent hashes link it to the head, and the chain has grown twice since.</summary>
    Proven,

    /// <summary>The sources claim the block. For static chains and mocks, which cannot provide a proof.</summary>
    Source,
}
