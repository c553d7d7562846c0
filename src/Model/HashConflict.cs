using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>Two trusted sources name different blocks of one height: an event with its evidence.</summary>
/// <param name="Expected">Hash that descends from this range's anchor.</param>
/// <param name="Found">Hash of the other.</param>
/// <param name="Source">Who named the other: "store", or a peer.</param>
public readonly record struct HashConflict(ulong Number, Hash32 Expected, Hash32 Found, string Source);
