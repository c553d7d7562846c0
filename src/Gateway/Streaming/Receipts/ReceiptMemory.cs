using OpSync.Gateway.Security;

namespace OpSync.Gateway.Streaming.Receipts;

/// <summary>A caller's access to the gateway's memory for receipts.</summary>
/// <param name="Bytes">Bounds the receipts that have arrived and are not sent yet.</param>
/// <param name="LargeLists">
/// Bounds the number of lists that fit neither in <paramref name="Bytes"/> nor in the reservation of a page. Their streams hold
/// them while they wait for a larger one.
/// </param>
internal sealed record ReceiptMemory(CallerBudget Bytes, CallerBudget LargeLists, Caller Caller)
{
    public long Spare => Bytes.SpareOf(Caller);
}
