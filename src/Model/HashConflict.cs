using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>Records that two trusted inputs report different hashes at the same height.</summary>
/// <param name="Expected">The hash that is linked to this range's anchor.</param>
/// <param name="Found">The conflicting hash.</param>
/// <param name="Source">Origin of the conflicting hash: "store", or a peer.</param>
public readonly record struct HashConflict(ulong Number, Hash32 Expected, Hash32 Found, string Source)
{
    /// <summary>True if the conflicting hash is that of a stored block.</summary>
    [JsonIgnore] public bool IsWithStore => Source == "store";
}
