using System.Text.Json.Serialization;

namespace OpSync.Model;

/// <summary>One peer's contribution to a range since the range's activation.</summary>
/// <param name="Peer">The peer's ID or name.</param>
/// <param name="Blocks">Blocks received, whether or not they were stored.</param>
/// <param name="Bytes">Total size of those blocks.</param>
public readonly record struct PeerContribution([property: JsonPropertyName("peerId")] PeerKey Peer, long Blocks, long Bytes);
