using OpSync.Contracts.StateSync;

namespace OpSync.Contracts.Fetching;

/// <summary>
/// Requests an account proof from an RPC endpoint. The response is a list of byte arrays (trie nodes and code) that the caller
/// must verify.
/// </summary>
[GenerateSerializer, Immutable, Alias("opsync.proof-question")]
public sealed record GetProofRequest([property: Id(0)] ProofQuery Query) : PeerRequest;
