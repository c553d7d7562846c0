using OpSync.Contracts.Fetching;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Streaming.Receipts;

/// <summary>A caller's access to the gateway's memory for receipts.</summary>
/// <param name="Bytes">Bounds the receipts that were requested and are not sent yet.</param>
/// <param name="LargeLists">
/// Bounds the number of lists that fit neither in <paramref name="Bytes"/> nor in the reservation of a page. Their streams hold
/// them while they wait for a larger one.
/// </param>
internal sealed record ReceiptMemory(CallerBudget Bytes, CallerBudget LargeLists, Caller Caller)
{
    public long Spare => Bytes.SpareOf(Caller);

    /// <returns>Null if the bytes are not available.</returns>
    public ReceiptGrant? TryReserve(int bytes) => Bytes.TryTake(Caller, bytes) ? new ReceiptGrant(bytes, bytes) : null;

    /// <summary>Finds room for the receipts of a stream's next block alone, even if the budget is used up.</summary>
    /// <returns>Null if they are large, and other streams hold too many such lists.</returns>
    public ReceiptGrant? TryReserveNext(int bytes)
    {
        if (bytes <= PageSize.Smallest.Bytes) return new ReceiptGrant(PageSize.Smallest.Bytes);
        if (TryReserve(bytes) is { } grant) return grant;
        return LargeLists.TryTake(Caller, 1) ? new ReceiptGrant(GetReceiptsRequest.ListBytesMax, HasLargeList: true) : null;
    }
}

/// <summary>The memory for the response to one call. Its <see cref="ReceiptBatch"/> releases it.</summary>
/// <param name="BytesMax">The limit of the call.</param>
internal readonly record struct ReceiptGrant(int BytesMax, int ReservedBytes = 0, bool HasLargeList = false);
