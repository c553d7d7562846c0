using OpSync.Codec.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>The silo's way to the nodes that are kept at the tip, and to the stored blocks that they get.</summary>
public interface INodeLinks
{
    /// <summary>True if L1 can be asked about the blocks of a chain.</summary>
    bool HasL1(ulong chainId);

    /// <summary>How far the stored chain goes, and which heads it vouches for.</summary>
    /// <param name="top">The highest block up to which it is whole; null if nobody looks after that.</param>
    /// <param name="safe">What the trusted source calls safe now, or null.</param>
    /// <param name="finalized">What it calls finalized, or null.</param>
    /// <returns>Null if nothing is stored.</returns>
    Task<NodeSyncTarget?> FindTipAsync(
        ulong chainId, BlockId? top, BlockId? safe, BlockId? finalized, CancellationToken cancellationToken);

    /// <summary>How far a node can be brought that is kept at an older block.</summary>
    /// <param name="tip">How far others can be brought.</param>
    /// <param name="height">Where it is kept.</param>
    /// <returns>Null if no block of that height is stored.</returns>
    Task<NodeSyncTarget?> FindTipAsync(ulong chainId, NodeSyncTarget tip, ulong height, CancellationToken cancellationToken);

    /// <summary>An execution client at the tip may get the next block as soon as the sequencer's signature is checked, until the
    /// result is disposed. It hears of its head as always.</summary>
    /// <param name="taken">The newest block that it has.</param>
    /// <param name="cancellationToken">Ends what is under way then.</param>
    IDisposable ExpectBlock(NodeAddress node, BlockId taken, CancellationToken cancellationToken);

    /// <summary>Does one thing for a node: calls it, and reads the store where it takes blocks.</summary>
    /// <param name="step">What to do; no <see cref="NodeStep.Wait"/> and no <see cref="NodeStep.Fetch"/>.</param>
    Task<NodeStepResult> DoAsync(NodeAddress node, NodeStep step, CancellationToken cancellationToken);
}

/// <summary>Where a node is, and how it is spoken to.</summary>
/// <param name="Kind">How it takes blocks.</param>
/// <param name="Url">Its Engine API, or the RPC of an op-node.</param>
/// <param name="JwtSecret">Secret of its Engine API, 32 bytes; null where it wants none.</param>
/// <param name="SkipsChecks">True to go straight to the safe head when L1 is asked which heads it supports.</param>
/// <param name="Rpc">The ordinary RPC of an execution client, which says more than its Engine API; or null.</param>
public sealed record NodeAddress(
    ulong ChainId, NodeKind Kind, Uri Url, JwtSecret? JwtSecret, bool SkipsChecks = false, Uri? Rpc = null);
