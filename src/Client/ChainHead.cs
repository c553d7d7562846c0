namespace OpSync.Client;

/// <summary>One of OpSync's heads of a chain.</summary>
public enum ChainHead
{
    /// <summary>The latest block. The sequencer can reorg it out.</summary>
    Unsafe,

    /// <summary>The latest block that was derived from L1.</summary>
    Safe,

    /// <summary>The latest block that was derived from finalized L1 blocks. It is never reorged out.</summary>
    Finalized,
}
