using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Cluster;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Heads.Tip;
using Orleans.Concurrency;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Updates a node's last report with one read-only poll. Without the store, a dead silo's nodes cannot move.</summary>
[StatelessWorker(1)]
[Reentrant]
[GrainType("nodereader")]
internal sealed class NodeReaderGrain(NodeSnapshotCache snapshots, NodeServices silo) : Grain, INodeReaderGrain
{
    public async Task<NodeReport?> Read(string name)
    {
        if (snapshots.Find(name) is not var (setup, last) || silo.Chains.Find(setup.ChainId)?.Spec is not { } chain) return null;
        NodeAddress node = NodePorts.AddressOf(setup);
        Task<RpcPortStatus> rpc = ReadRpcPortAsync(node, last.RpcPort);
        (BlockId? head, NodeRpcResponse? error) = await silo.ReadHeadAsync(node, checksChain: false, CancellationToken.None);
        NodeReport report = last with { RpcPort = await rpc, RpcHead = null, IsUnauthorized = false, HasSlowCall = false };
        report = report with { IsRpcFailing = false, SidecarLagSeconds = null };   // one poll cannot confirm them
        if (head is { } block) return WithHead(report, block, chain);

        // Any other failure may only mean that this silo has no route to the node.
        return last.IsSilent || error is { IsConnectionRefused: true } ? report with { IsSilent = true } : null;
    }

    private async Task<RpcPortStatus> ReadRpcPortAsync(NodeAddress node, RpcPortStatus last)
    {
        if (last is RpcPortStatus.Unknown or RpcPortStatus.Mismatch || NodePorts.RpcOf(node) is not { } rpc) return last;
        RpcPortTracker tracker = new(RpcPortHistory.Responded);
        tracker.OnPolled((await silo.ReadHeadAsync(rpc, checksChain: false, CancellationToken.None)).Error);
        return tracker.Status;
    }

    private NodeReport WithHead(NodeReport last, BlockId head, ChainSpec chain)
    {
        DateTimeOffset now = silo.Time.GetUtcNow();
        DateTimeOffset headAt = chain.TimeOf(head.Number);

        // A client at a lagging head, or on a chain that is not followed, is compared with its last target instead of the clock.
        bool followsTip = last.KeptAt is null && (last.LagSeconds - last.LateSeconds) is null or < 1;
        DateTimeOffset due = followsTip ? now : chain.TimeOf((last.Top ?? head).Number);
        TipBuffer tip = silo.Links.GetTip(last.ChainId);
        return last with
        {
            State = NodeState.Waiting,
            IsSilent = false,
            IsOnExcludedBranch = last.IsOnExcludedBranch && tip.Relate(head) != TipRelation.Linked,
            Head = head,
            HeadAt = headAt,
            LagSeconds = PendingCallStatus.AgeOf(headAt, now).TotalSeconds,
            LateSeconds = PendingCallStatus.AgeOf(headAt, due).TotalSeconds,
            Newest = tip.Newest?.Number ?? (followsTip ? chain.ExpectedNumberAt((ulong)now.ToUnixTimeSeconds()) : last.Newest),
        };
    }
}
