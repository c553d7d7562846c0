using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.Tip;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>The silo's access to nodes and to the stored blocks that are sent to them.</summary>
internal interface INodeLinks
{
    /// <summary>True if the chain has an L1 endpoint.</summary>
    bool HasL1(ulong chainId);

    /// <summary>
    /// Returns the sync target: the top of the stored chain, and the safe and finalized heads that the store confirms.
    /// </summary>
    /// <param name="top">The top of the contiguous chain; null to use the highest stored block.</param>
    /// <param name="safe">The current safe head, or null.</param>
    /// <param name="finalized">The current finalized head, or null.</param>
    /// <returns>Null if nothing is stored.</returns>
    Task<NodeSyncTarget?> FindTipAsync(
        ulong chainId, BlockId? top, BlockId? safe, BlockId? finalized, CancellationToken cancellationToken);

    /// <summary>Returns the sync target of a node that is held at an older block.</summary>
    /// <param name="tip">The sync target of other nodes.</param>
    /// <param name="height">The height at which the node is held.</param>
    /// <returns>Null if no block of that height is stored.</returns>
    Task<NodeSyncTarget?> FindTipAsync(ulong chainId, NodeSyncTarget tip, ulong height, CancellationToken cancellationToken);

    /// <summary>Returns the recent signed blocks that this silo has received. From then on, it fills their gaps.</summary>
    TipBuffer GetTip(ulong chainId);

    /// <summary>Executes one step for a node.</summary>
    /// <param name="step">What to do; no <see cref="NodeStep.Wait"/> and no <see cref="NodeStep.Fetch"/>.</param>
    Task<NodeStepResult> DoAsync(NodeAddress node, NodeStep step, CancellationToken cancellationToken);

    /// <summary>Executes one step for a node, and measures how long it waits for OpSync itself.</summary>
    Task<NodeStepResult> DoAsync(NodeAddress node, NodeStep step, OwnWaitTimer ownWaits, CancellationToken cancellationToken) =>
        DoAsync(node, step, cancellationToken);
}

/// <summary>A node's address and credentials.</summary>
/// <param name="Kind">The API through which it receives blocks.</param>
/// <param name="Url">Its Engine API, or the RPC of an op-node.</param>
/// <param name="JwtSecret">Secret of its Engine API, 32 bytes; null if it requires none.</param>
/// <param name="SkipsChecks">True to skip to the safe head when its heads are checked against L1.</param>
/// <param name="Rpc">The regular JSON-RPC endpoint of an execution client, or null.</param>
internal sealed record NodeAddress(
    ulong ChainId, NodeKind Kind, Uri Url, JwtSecret? JwtSecret, bool SkipsChecks = false, Uri? Rpc = null)
{
    /// <summary>True if calls that could change the node must not be sent.</summary>
    public bool IsReadOnly { get; init; }
}
