using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>
/// Reports that a peer served a block that conflicts with a range's trusted hash. The peer's grain decides whether this proves
/// misbehavior.
/// </summary>
/// <param name="Peer">The sender.</param>
/// <param name="Sent">The block that it sent.</param>
/// <param name="Trusted">The trusted hash at that height.</param>
public readonly record struct MisbehaviorReport(PeerKey Peer, FetchOutcome Outcome, BlockId Sent, Hash32 Trusted);
