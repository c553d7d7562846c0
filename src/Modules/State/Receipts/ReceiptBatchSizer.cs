using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;

namespace OpSync.Modules.State.Receipts;

/// <summary>
/// Adapts the number of blocks per request to the size of a chain's receipts. Small blocks then need few round trips, and large
/// ones leave the memory budget to block fetching.
/// </summary>
internal sealed class ReceiptBatchSizer
{
    /// <summary>Target size of a response as JSON. A response in every download slot takes half of the default budget.</summary>
    private const long ResponseBytes = 4 << 20;

    /// <summary>Approximate size of a receipt without logs as JSON. Half of it is the bloom filter.</summary>
    private const int ReceiptJsonBytes = 1_200;

    /// <summary>Approximate size of a token transfer's log as JSON, relative to its binary size.</summary>
    private const int LogJsonFactor = 4;

    /// <summary>Number of blocks for the next request.</summary>
    public int BlocksMax { get; private set; } = 32;

    /// <summary>Adapts to the lists of one response, at least one.</summary>
    public void Observe(IEnumerable<byte[]> lists) =>
        BlocksMax = (int)Math.Clamp(ResponseBytes / lists.Average(EstimateJsonBytes), 1, GetReceiptsRequest.BlocksMax);

    private static long EstimateJsonBytes(byte[] list)
    {
        long count = ReceiptList.TryRead(list, out Receipt[]? receipts) ? receipts.Length : 1;
        return (count * ReceiptJsonBytes) + ((long)list.Length * LogJsonFactor);
    }
}
