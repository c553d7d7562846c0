using OpSync.Codec.Primitives;

namespace OpSync.Codec.Receipts;

/// <summary>LRU cache of receipts, shared by all chains of a process.</summary>
/// <param name="bytesMax">Maximum total size in bytes. A typical block has a few thousand.</param>
public sealed class ReceiptCache(long bytesMax) : SizedLruCache<byte[]>(bytesMax, static list => list.Length);
