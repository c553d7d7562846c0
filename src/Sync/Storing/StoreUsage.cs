namespace OpSync.Sync.Storing;

/// <summary>A store's usage and free space.</summary>
/// <param name="Blocks">Number of stored blocks, canonical or not.</param>
/// <param name="Bytes">Total size of their payloads.</param>
/// <param name="Free">Bytes that can still be written; null if only the database server has this information.</param>
/// <param name="Problem">Why nothing can be stored, and how to fix it; null if there is no problem.</param>
public sealed record StoreUsage(long Blocks, long Bytes, long? Free, string? Problem)
{
    /// <summary>Identifies the store's file system; null if <see cref="Free"/> is null.</summary>
    public string? Disk { get; init; }

    /// <summary>Additional bytes used by receipts.</summary>
    public long ReceiptBytes { get; init; }

    /// <summary>
    /// While the store is full: the bytes still reserved for new blocks at the tip; null if there is no such reserve.
    /// </summary>
    public long? Reserve { get; init; }

    /// <summary>True if nothing can be stored or deleted, regardless of free space.</summary>
    public bool IsReadOnly { get; init; }
}
