using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Fetching;

/// <summary>
/// Queries an RPC endpoint for the block that contains a transaction. The response is the block hash, a <see cref="Hash32"/>,
/// which must be verified against the block itself.
/// </summary>
[GenerateSerializer, Immutable, Alias("opsync.place-question")]
public sealed record GetTransactionBlockRequest([property: Id(0)] Hash32 Transaction) : PeerRequest;
