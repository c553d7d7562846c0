namespace OpSync.Storage;

/// <summary>A persisted state as it was read.</summary>
/// <param name="Version">The ETag. Changes with every write and is never reused.</param>
/// <param name="Payload">The stored bytes, in an array that the caller owns.</param>
public sealed record StateRow(long Version, byte[] Payload);
