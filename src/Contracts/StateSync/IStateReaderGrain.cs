using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.StateSync;

/// <summary>Reads accounts from the stored world states of one chain. Stateless; keyed by chain id.</summary>
[Alias("opsync.IStateReaderGrain"), Version(1)]
public interface IStateReaderGrain : IGrainWithIntegerKey
{
    /// <summary>Returns the blocks whose state is completely stored.</summary>
    [Alias("states")]
    Task<StoredStates> GetStates();

    /// <summary>
    /// Returns a stored block for which an RPC endpoint can be queried for account proofs. Null if the block is not stored, is
    /// backed only by a caller's anchor, or no RPC endpoint is available.
    /// </summary>
    /// <param name="number">Block height; null if the hash is given.</param>
    /// <param name="hash">Block hash; null if the height is given.</param>
    [Alias("locate")]
    Task<StoredState?> Locate(ulong? number, Hash32? hash);

    /// <summary>
    /// Returns the trie nodes that prove the presence or absence of an account and some of its slots. Nodes that are not stored
    /// are requested from the chain's RPC endpoints. Null if a node is missing and no endpoint is available.
    /// </summary>
    [Alias("prove")]
    Task<ProofNodes?> Prove(ProofQuery query);

    /// <summary>The code with a hash, or null.</summary>
    [Alias("code")]
    Task<byte[]?> GetCode(Hash32 codeHash);
}

/// <summary>Builds references to readers: the key is the chain id.</summary>
public static class StateReaderKey
{
    /// <summary>Returns the state reader of a chain.</summary>
    public static IStateReaderGrain GetStateReader(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IStateReaderGrain>(unchecked((long)chainId));
}

/// <summary>Blocks whose state is stored.</summary>
/// <param name="States">In ascending height order; a height may have several states.</param>
[GenerateSerializer, Immutable, Alias("opsync.stored-states")]
public sealed record StoredStates([property: Id(0)] StoredState[] States);

/// <summary>A stored world state.</summary>
/// <param name="Root">State root in the block header.</param>
[GenerateSerializer, Immutable, Alias("opsync.stored-state")]
public sealed record StoredState([property: Id(0)] BlockId Block, [property: Id(1)] Hash32 Root);

/// <summary>Identifies the account and slots to prove.</summary>
/// <param name="Address">Account address, 20 bytes.</param>
/// <param name="Slots">Storage keys of up to 32 bytes, at most <see cref="SlotsMax"/>.</param>
/// <param name="Block">Block hash used in requests to RPC endpoints.</param>
/// <param name="WithCode">True to also request the account's code from the endpoint.</param>
[GenerateSerializer, Immutable, Alias("opsync.proof-query")]
public sealed record ProofQuery(
    [property: Id(0)] Hash32 Root, [property: Id(1)] byte[] Address, [property: Id(2)] byte[][] Slots,
    [property: Id(3)] Hash32 Block = default, [property: Id(4)] bool WithCode = false)
{
    /// <summary>Maximum number of slots per query. Each slot's proof can have a dozen nodes of about 0.5 KB.</summary>
    public const int SlotsMax = 256;
}

/// <summary>Trie nodes of a proof, and optionally code.</summary>
/// <param name="Nodes">From the root down. The receiver computes their hashes.</param>
/// <param name="Problem">Human-readable reason why there are no nodes; empty on success.</param>
[GenerateSerializer, Immutable, Alias("opsync.proof-nodes")]
public sealed record ProofNodes([property: Id(0)] byte[][] Nodes, [property: Id(1)] string Problem = "");
