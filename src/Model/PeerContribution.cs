using System.Text.Json.Serialization;

namespace OpSync.Model;

/// <summary>What one peer gave to a range since its activation.</summary>
/// <param name="Peer">Its id or name.</param>
/// <param name="Blocks">Blocks received, whatever became of them.</param>
/// <param name="Bytes">Bytes of those blocks.</param>
public readonly record struct PeerContribution([property: JsonPropertyName("peerId")] PeerKey Peer, long Blocks, long Bytes);
