using OpSync.Codec.Primitives;

namespace OpSync.Codec.Receipts;

/// <summary>Receipts that were asked for lately. One for all chains of a process.</summary>
/// <param name="bytesMax">Bytes of all that are kept. A usual block has a few thousand.</param>
public sealed class ReceiptCache(long bytesMax) : SizedLruCache<byte[]>(bytesMax, static list => list.Length);
