namespace OpSync.Model;

/// <summary>The reason why a block's receipts are missing.</summary>
public enum ReceiptsFault
{
    /// <summary>No list is missing, or the list did not fit in the response. Request the rest immediately.</summary>
    None,

    /// <summary>
    /// A data source is down, syncing, at its limit, below that height or returned wrong receipts. Retry after a delay.
    /// </summary>
    Unavailable,

    /// <summary>
    /// Every data source has passed the block's height and keeps denying that it has the receipts. This is permanent only if
    /// the block cannot be reorged out.
    /// </summary>
    Denied,

    /// <summary>The receipts exceed the size limit. Permanent.</summary>
    TooLarge,

    /// <summary>The chain has no execution client, RPC endpoint or devp2p peer that could supply receipts.</summary>
    NoSource,
}
