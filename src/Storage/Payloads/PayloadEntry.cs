using OpSync.Sync.Storing;

namespace OpSync.Storage.Payloads;

/// <summary>A block record in a payload file.</summary>
/// <param name="Item">The block and the rank with which it was appended.</param>
/// <param name="IsLast">True for the last record of its group. A group without it is incomplete.</param>
internal readonly record struct PayloadEntry(AppendItem Item, PayloadLocation Location, bool IsLast);
