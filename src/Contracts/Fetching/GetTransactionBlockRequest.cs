using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Fetching;

/// <summary>Asks an RPC endpoint in which block a transaction is. The answer is the hash of the block, a <see cref="Hash32"/>. It
/// is a claim, which the block itself proves.</summary>
[GenerateSerializer, Immutable, Alias("opsync.place-question")]
public sealed record GetTransactionBlockRequest([property: Id(0)] Hash32 Transaction) : PeerRequest;
