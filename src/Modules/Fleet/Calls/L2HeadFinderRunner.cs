using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Modules.Fleet.Driving;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.Sync.Peers;

namespace OpSync.Modules.Fleet.Calls;

/// <summary>
/// Supplies blocks to a <see cref="L2HeadFinder"/>. L2 blocks come from the store, or from the client if not stored. L1 blocks
/// are fetched in batches.
/// </summary>
internal sealed class L2HeadFinderRunner : IReadBudget
{
    private const int L1BlocksMax = 64;
    private const int TriesMax = 5;

    private readonly RpcSyncClient _l1;
    private readonly NodeRpc _rpc;
    private readonly ServedChain _chain;
    private readonly TimeProvider _time;
    private readonly Dictionary<ulong, L1BlockRef> _l1Blocks = [];
    private NodeRpcResponse? _clientFailure;   // of a block query that a retry may answer

    private L2HeadFinderRunner(RpcSyncClient l1, NodeRpc rpc, ServedChain chain, TimeProvider time)
    {
        _l1 = l1;
        _rpc = rpc;
        _chain = chain;
        _time = time;
    }

    /// <summary>Finds the heads that are consistent with L1.</summary>
    /// <returns>
    /// The heads found; the client's own heads if L1 is unavailable or the blocks have no L1 origin; or an error.
    /// </returns>
    public static async Task<NodeStepResult> FindAsync(
        JsonRpcClient client, NodeRpc rpc, NodeAddress node, ServedChain chain, NodeHeads heads, TimeProvider time,
        CancellationToken cancellationToken)
    {
        BlockEndpoint l1 = new(chain.Options.Following.L1!, PeerPreference.Usual, []);
        RpcSyncClient source = new(client, l1, chain.LiveSpec, new RpcEndpointLimits(), time);
        L2HeadFinderRunner runner = new(source, rpc, chain, time);
        L2BlockRef? latest = await runner.FindL2Async(heads.Unsafe).ConfigureAwait(false);
        L2BlockRef? finalized = await runner.FindL2Async(heads.Finalized ?? chain.Spec.Genesis).ConfigureAwait(false);
        L2BlockRef? safe = heads.Safe is { } reportedSafe
            ? await runner.FindL2Async(reportedSafe).ConfigureAwait(false)
            : finalized;

        if (runner._clientFailure is { } failure) return new NodeStepResult.Failed(failure);

        // Blocks of a chain without deposits have no L1 origin.
        if (latest is not { L1Origin: not null } top || safe is not { } low || finalized is not { } final)
            return new NodeStepResult.Found(heads);
        L2HeadFinder finder = new(
            chain.Spec, (number, hash) => runner.FindL1Async(number, hash, cancellationToken), runner.FindL2Async);
        return await finder.FindAsync(top, low, final, node.SkipsChecks).ConfigureAwait(false) ?? new NodeStepResult.Found(heads);
    }

    /// <summary>No budget is needed: headers are small, and few are fetched at a time.</summary>
    ValueTask IReadBudget.ExtendAsync(int moreBytes, CancellationToken cancellationToken) => ValueTask.CompletedTask;

    private async Task<L2BlockRef?> FindL2Async(BlockId id)
    {
        if (await _chain.Store.GetAsync(id.Hash, CancellationToken.None).ConfigureAwait(false) is { } stored)
            return Read(stored.Wire.Span, stored.Timestamp);
        if (id == _chain.Spec.Genesis) return new L2BlockRef(id, default, _chain.Spec.GenesisTime, _chain.Spec.L1Genesis, 0);
        (JsonElement block, NodeRpcResponse? failure) = await _rpc.CallAsync(
            "eth_getBlockByHash", $"[\"{id.Hash}\",true]").ConfigureAwait(false);
        if (failure is { IsTransient: true }) _clientFailure = failure;
        if (failure is not null || PayloadJson.ReadUnchecked(block, _chain.Spec, out byte[]? wire) is not null) return null;
        return HexJson.TryReadBlock(block, out L1BlockRef facts) ? Read(wire!, facts.Timestamp) : null;
    }

    private L2BlockRef? Read(ReadOnlySpan<byte> wire, ulong timestamp)
    {
        byte[] ssz = [];
        try
        {
            return PayloadResponse.TryUnpack(wire, _chain.Spec.VersionAt(timestamp), out ExecutionPayloadView payload, out ssz)
                && L2BlockRef.TryRead(payload, _chain.Spec, out L2BlockRef block) ? block : null;
        }
        finally
        {
            if (ssz.Length > 0) System.Buffers.ArrayPool<byte>.Shared.Return(ssz);
        }
    }

    /// <summary>Returns an L1 block, and prefetches the blocks below it.</summary>
    /// <param name="hash">The block's hash, if known.</param>
    private async Task<(bool IsAnswered, L1BlockRef? Block)> FindL1Async(
        ulong number, Hash32? hash, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (_l1Blocks.TryGetValue(number, out L1BlockRef known) && (hash is null || known.Id.Hash == hash))
            return (true, known);
        for (int tries = 0; tries < TriesMax; tries++)
        {
            int count = (int)Math.Min((ulong)Math.Min(L1BlocksMax, _l1.BatchMax), number + 1);
            using RpcBlocks blocks = await _l1.GetAsync(
                number - (ulong)(count - 1), count, isFull: false, this, cancellationToken).ConfigureAwait(false);
            for (int i = 0; blocks.Problem is null && i < count; i++)
            {
                CallProblem? fault = blocks.Read(i, out JsonElement block);
                if (i == count - 1 && fault is { Fault: CallFault.NotFound }) return (true, null);
                if (fault is null && HexJson.TryReadBlock(block, out L1BlockRef read)) _l1Blocks[read.Id.Number] = read;
            }

            if (_l1Blocks.TryGetValue(number, out L1BlockRef found)) return (true, found);
            await Task.Delay(TimeSpan.FromSeconds(1 << tries), _time, cancellationToken).ConfigureAwait(false);
        }

        return (false, null);
    }
}
