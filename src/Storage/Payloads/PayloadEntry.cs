using OpSync.Sync.Storing;

namespace OpSync.Storage.Payloads;

/// <summary>A block as a payload file has it.</summary>
/// <param name="Item">The block, and the rank with which it was appended.</param>
/// <param name="IsLast">True for the last of its group: a group without it was cut short.</param>
internal readonly record struct PayloadEntry(AppendItem Item, PayloadLocation Location, bool IsLast);
