namespace OpSync.Sync.Storing;

/// <summary>How much a store holds and how much more it can take.</summary>
/// <param name="Blocks">Stored blocks, canonical or not.</param>
/// <param name="Bytes">Bytes of their payloads.</param>
/// <param name="Free">Bytes that can still be written before it is full; null where only the database server knows.</param>
/// <param name="Problem">Why nothing can be stored now, and what to do; null if all is well.</param>
public sealed record StoreUsage(long Blocks, long Bytes, long? Free, string? Problem)
{
    /// <summary>Names the file system that it lies on; null where <see cref="Free"/> is.</summary>
    public string? Disk { get; init; }

    /// <summary>Bytes that receipts take beside them.</summary>
    public long ReceiptBytes { get; init; }

    /// <summary>While it is full: bytes that the newest blocks may still take, which come one by one; null if none may.</summary>
    public long? Reserve { get; init; }

    /// <summary>True if nothing can be stored and nothing deleted, whatever room there is.</summary>
    public bool IsReadOnly { get; init; }
}
