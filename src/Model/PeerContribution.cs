using System.Text.Json.Serialization;

namespace OpSync.Model;

/// <summary>One peer's contribution to a range since the range's activation.</summary>
/// <param name="Peer">The peer's ID or name.</param>
/// <param name="Blocks">Blocks received, whether or not they were stored.</param>
/// <param name="Bytes">Total size of those blocks, without the malformed ones.</param>
public readonly record struct PeerContribution([property: JsonPropertyName("peerId")] PeerKey Peer, long Blocks, long Bytes)
{
    /// <summary>
    /// The silo that last sent the peer a request of this open range. Absent outside a cluster.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string? Silo { get; init; }
}
