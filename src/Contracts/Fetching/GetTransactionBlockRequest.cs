using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Fetching;

/// <summary>
/// Queries an RPC endpoint for the block that contains a transaction. The response is the block hash, a <see cref="Hash32"/>,
/// which must be verified against the block itself.
/// </summary>
/// <param name="Head">
/// Height of the highest stored block. A transaction above it is still pending for callers of this chain.
/// </param>
[GenerateSerializer, Immutable, Alias("opsync.place-question")]
public sealed record GetTransactionBlockRequest([property: Id(0)] Hash32 Transaction, [property: Id(1)] ulong? Head = null)
    : PeerRequest;
