using OpSync.Contracts.StateSync;

namespace OpSync.Contracts.Fetching;

/// <summary>Asks an RPC endpoint to prove an account. The answer is a list of byte arrays, trie nodes and code, that whoever asks
/// has to check.</summary>
[GenerateSerializer, Immutable, Alias("opsync.proof-question")]
public sealed record GetProofRequest([property: Id(0)] ProofQuery Query) : PeerRequest;
