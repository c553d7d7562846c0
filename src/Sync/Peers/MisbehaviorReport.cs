using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>A peer gave another block than a range trusts. Whether that proves a lie is decided by the peer's
/// grain.</summary>
/// <param name="Peer">Who sent the block.</param>
/// <param name="Sent">The block it sent.</param>
/// <param name="Trusted">The trusted hash of that height.</param>
public readonly record struct MisbehaviorReport(PeerKey Peer, FetchOutcome Outcome, BlockId Sent, Hash32 Trusted);
