using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Compares a client's finalized chain with OpSync's, at the lower of the two finalized heads.</summary>
internal sealed class NodeFinalityMonitor(NodeServices silo)
{
    /// <summary>Delay before a comparison that lacked a block or found a conflict is repeated with the same heads.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    private (BlockId Client, BlockId Own)? _heads;
    private long? _unconfirmedAt;

    /// <summary>The latest conclusive comparison, or null.</summary>
    public FinalityComparison? Result { get; private set; }

    /// <param name="client">The client's finalized head.</param>
    public async Task CheckAsync(NodeAddress node, BlockId client, NodeSyncTarget target, CancellationToken stop)
    {
        if (client.Number < Result?.Number) Result = null;   // the client was rewound
        if (target.Finalized is not { } own) return;
        bool isRetryDue = _unconfirmedAt is { } at && silo.Time.GetElapsedTime(at) >= RetryInterval;
        if (_heads == (client, own) && !isRetryDue) return;
        _heads = (client, own);
        _unconfirmedAt = silo.Time.GetTimestamp();

        ulong height = Math.Min(client.Number, own.Number);
        BlockId? theirs = client.Number == height ? client : await ReadClientAsync(node, height, stop);
        BlockId? ours = own.Number == height ? own : await ReadStoreAsync(node.ChainId, target, height, stop);
        if (theirs is not { } clientBlock || ours is not { } ownBlock || clientBlock.Number != height) return;

        // After a reorg, op-reth can report a replaced block as finalized until it is sent another finalized head.
        if (clientBlock == client && client != ownBlock)
        {
            switch (await RequestBlockAsync(node, height, stop))
            {
                case NodeStepResult.Failed or NodeStepResult.Compared { Theirs: null }:
                    return;
                case NodeStepResult.Compared canonical when canonical.Theirs == ownBlock:
                    Result = null;
                    return;
            }
        }

        if (clientBlock == ownBlock) _unconfirmedAt = null;
        Result = new FinalityComparison(clientBlock, ownBlock);
    }

    private async Task<BlockId?> ReadClientAsync(NodeAddress node, ulong height, CancellationToken stop) =>
        (await RequestBlockAsync(node, height, stop) as NodeStepResult.Compared)?.Theirs;

    private Task<NodeStepResult> RequestBlockAsync(NodeAddress node, ulong height, CancellationToken stop) =>
        silo.Links.DoAsync(node, new NodeStep.Compare(height) { Store = StoreAccess.None }, stop);

    /// <summary>Returns null unless the stored block is finalized: one below a gap may be on another branch.</summary>
    private async Task<BlockId?> ReadStoreAsync(ulong chainId, NodeSyncTarget target, ulong height, CancellationToken stop)
    {
        try
        {
            return (await silo.Links.FindTipAsync(chainId, target, height, stop))?.Finalized;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
