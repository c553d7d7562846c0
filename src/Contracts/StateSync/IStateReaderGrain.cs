using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.StateSync;

/// <summary>Accounts of the stored states of one chain. Stateless; keyed by chain id.</summary>
[Alias("opsync.IStateReaderGrain"), Version(1)]
public interface IStateReaderGrain : IGrainWithIntegerKey
{
    /// <summary>The blocks whose whole state is stored.</summary>
    [Alias("states")]
    Task<StoredStates> GetStates();

    /// <summary>A stored block whose state an RPC endpoint may prove, one account at a time. Null where the block is not
    /// stored, or has only some caller's word for it, or there is no endpoint.</summary>
    /// <param name="number">Its height; null if the hash is given.</param>
    /// <param name="hash">Its hash; null if the height is given.</param>
    [Alias("locate")]
    Task<StoredState?> Locate(ulong? number, Hash32? hash);

    /// <summary>The trie nodes that lead to an account and to some of its slots, or show that they are absent. What is not
    /// stored is asked of the chain's RPC endpoints. Null where one of the nodes is missing and there is no endpoint.</summary>
    [Alias("prove")]
    Task<ProofNodes?> Prove(ProofQuery query);

    /// <summary>The code with a hash, or null.</summary>
    [Alias("code")]
    Task<byte[]?> GetCode(Hash32 codeHash);
}

/// <summary>Builds references to readers: the key is the chain id.</summary>
public static class StateReaderKey
{
    /// <summary>A reader of a chain's states.</summary>
    public static IStateReaderGrain GetStateReader(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IStateReaderGrain>(unchecked((long)chainId));
}

/// <summary>Blocks whose state is stored.</summary>
/// <param name="States">By ascending height; of one height there may be several.</param>
[GenerateSerializer, Immutable, Alias("opsync.stored-states")]
public sealed record StoredStates([property: Id(0)] StoredState[] States);

/// <summary>A state.</summary>
/// <param name="Root">State root in the header of the block.</param>
[GenerateSerializer, Immutable, Alias("opsync.stored-state")]
public sealed record StoredState([property: Id(0)] BlockId Block, [property: Id(1)] Hash32 Root);

/// <summary>What to prove.</summary>
/// <param name="Address">The account: 20 bytes.</param>
/// <param name="Slots">Storage keys of up to 32 bytes, at most <see cref="SlotsMax"/>.</param>
/// <param name="Block">The block: an endpoint is asked by its hash.</param>
/// <param name="WithCode">True if an endpoint is to give the code of the account too.</param>
[GenerateSerializer, Immutable, Alias("opsync.proof-query")]
public sealed record ProofQuery(
    [property: Id(0)] Hash32 Root, [property: Id(1)] byte[] Address, [property: Id(2)] byte[][] Slots,
    [property: Id(3)] Hash32 Block = default, [property: Id(4)] bool WithCode = false)
{
    /// <summary>Slots of one query: each may lead through a dozen nodes of half a kilobyte.</summary>
    public const int SlotsMax = 256;
}

/// <summary>Trie nodes, and perhaps code.</summary>
/// <param name="Nodes">From the root down. Whoever reads them computes their hashes.</param>
/// <param name="Problem">Why there are none, in words for a person; empty if there are.</param>
[GenerateSerializer, Immutable, Alias("opsync.proof-nodes")]
public sealed record ProofNodes([property: Id(0)] byte[][] Nodes, [property: Id(1)] string Problem = "");
