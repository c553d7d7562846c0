using OpSync.Contracts.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Grains.Peers;

/// <summary>Estimates the size of one block's receipts from a source's latest responses.</summary>
internal sealed class ReceiptSizes
{
    /// <summary>The size of the verified list, at least 1.</summary>
    public int ListBytes { get; private set; } = 1;

    /// <summary>The memory that reading the response takes, at least 1.</summary>
    public int ResponseBytes { get; private set; } = CallWindow.SlotBytes;

    public void Observe(PeerResponse response, int calls)
    {
        byte[][] lists = [.. (response.Value as ReceiptsResponse)?.Lists.OfType<byte[]>() ?? []];
        if (lists is [])
        {
            // A response that was abandoned is at least as large as what was read of it.
            ResponseBytes = (int)Math.Clamp(response.Bytes / calls, ResponseBytes, int.MaxValue);
            return;
        }

        ListBytes = Blend(ListBytes, lists.Average(static list => list.Length));
        ResponseBytes = Blend(ResponseBytes, Math.Max(ListBytes, (double)response.Bytes / lists.Length));
    }

    /// <summary>A larger size applies immediately, because underestimating it is what exhausts the memory.</summary>
    private static int Blend(int known, double sample) =>
        (int)Math.Clamp(Math.Max(sample, (known + sample) / 2), 1, int.MaxValue);
}
