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
    [property: Id(2)] ReceiptsFault Fault = ReceiptsFault.None)
{
    /// <summary>The size of the first missing list if it exceeds the request's limit; otherwise 0.</summary>
    [Id(3)] public int NextBytes { get; init; }
}
