namespace OpSync.Contracts.Receipts;

/// <summary>Receipts of blocks, verified against their receipts roots.</summary>
/// <param name="Lists">
/// One list per block, in the format of <see cref="OpSync.Codec.Receipts.ReceiptList"/>; null if no client served it or it did
/// not fit in the response.
/// </param>
/// <param name="Problem">Human-readable form of <paramref name="Fault"/>; empty if there is none.</param>
/// <param name="Fault">The reason why the first missing list is missing.</param>
[GenerateSerializer, Immutable, Alias("opsync.receipts-page")]
public sealed record ReceiptsPage(
    [property: Id(0)] byte[]?[] Lists, [property: Id(1)] string Problem = "",
    [property: Id(2)] ReceiptsFault Fault = ReceiptsFault.None);

/// <summary>The reason why a block's receipts are missing from a <see cref="ReceiptsPage"/>.</summary>
public enum ReceiptsFault
{
    /// <summary>No list is missing, or the list did not fit in the response. Request the rest immediately.</summary>
    None,

    /// <summary>
    /// A data source is down, syncing, rate limited, below that height or returned wrong receipts, or all download slots are
    /// in use. Retry after a delay.
    /// </summary>
    Unavailable,

    /// <summary>
    /// Every data source has passed the block's height and denies having the receipts. This is permanent only if the block
    /// cannot be reorged out.
    /// </summary>
    Denied,

    /// <summary>The receipts exceed the size limit, which <see cref="ReceiptsPage.Problem"/> states. Permanent.</summary>
    TooLarge,

    /// <summary>The chain has no execution client, RPC endpoint or devp2p peer that could supply receipts.</summary>
    NoSource,
}
