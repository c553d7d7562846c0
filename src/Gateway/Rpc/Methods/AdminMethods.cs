using Microsoft.Extensions.Logging;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Rpc.Methods;

/// <summary>The admin namespace: accepts posted payloads, as op-node does (op-node/node/api.go).</summary>
/// <remarks>
/// As in op-node, a null result means accepted. Unlike in op-node, a rejected block is an error, and null is returned only once
/// the block is durable, or quarantined if it is not yet trusted.
/// </remarks>
internal sealed class AdminMethods(
    IGrainFactory grains, GatewaySettings settings, TimeProvider time, CallerMetrics metrics, ILogger<AdminMethods> log)
{
    private static readonly TimeSpan PollFirst = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan PollMax = TimeSpan.FromMilliseconds(200);

    private readonly CallerBudget _slots = new(settings.RpcLimits.PostsMax, settings.RpcLimits.PostsMax);

    /// <returns>False if this class does not handle the method.</returns>
    public async Task<bool> TryHandleAsync(RpcCall call)
    {
        if (call.Method != "admin_postUnsafePayload") return false;
        if (!await call.Caller.MayChange(call.Method)) throw RpcException.Unauthorized(call.Method);
        using IDisposable? slot = await _slots.TakeAsync(
            call.Caller.Id, 1, settings.RpcLimits.QueueTimeout, time, call.Caller.Aborted);
        if (slot is null)
        {
            metrics.Refused(nameof(RpcLimits.PostsMax), call.Caller.Id);
            throw new RpcException(RpcError.Busy("concurrently posted payloads"));
        }

        ChainSpec chain = call.Chain.Spec;
        string? problem = PayloadJson.ReadEnvelope(call[0], chain, out ExecutionPayload payload, out PayloadVersion version);
        if (problem == PayloadJson.BadHash) throw RpcException.Server(problem);
        if (problem is not null) throw RpcException.InvalidParameters(problem);
        BlockId id = new(payload.BlockNumber, payload.BlockHash);
        if (id.Number < chain.Genesis.Number)
            throw RpcException.Server($"block {id.Number} is below the genesis block {chain.Genesis.Number}");
        if (id.Number == chain.Genesis.Number && id != chain.Genesis)
            throw RpcException.Server($"the genesis block of this chain is {chain.Genesis.Hash}");

        PostedBlock block = new(
            id.Hash, payload.ParentHash, payload.Timestamp,
            PayloadResponse.Encode(payload.ToSsz(version), version), await RankAsync(call.Chain, id));
        await PostAsync(call, id, block);
        call.Result.WriteNullValue();
        return true;
    }

    private async Task<TrustRank> RankAsync(GatewayChain chain, BlockId block)
    {
        TrustRank rank = chain.TrustPostedBlocks ? TrustRank.Configured : TrustRank.None;
        ChainReport report = await grains.GetChain(chain.ChainId).GetReport();
        foreach (Anchor anchor in report.Anchors)
        {
            if (anchor.Block == block && anchor.Rank > rank) rank = anchor.Rank;
        }

        return rank;
    }

    private async Task PostAsync(RpcCall call, BlockId id, PostedBlock block)
    {
        long start = time.GetTimestamp();
        IBlockReaderGrain reader = grains.GetReader(call.Chain.ChainId);
        BlockPostOutcome last = default;
        for (TimeSpan delay = PollFirst; ; delay = new Backoff(PollFirst, PollMax).Next(delay))
        {
            // Once the block is queued, poll only its rank, which is cheap. If the writer's queue was full, post again.
            BlockPostResult result;
            if (last == BlockPostOutcome.Queued)
            {
                bool isStored = await reader.GetRank(id) is not null;
                result = new BlockPostResult(isStored ? BlockPostOutcome.Stored : BlockPostOutcome.Queued, null);
            }
            else
            {
                result = await grains.GetBlock(call.Chain.ChainId, id.Number).Post(block);
            }

            last = result.Outcome;
            switch (result.Outcome)
            {
                case BlockPostOutcome.Stored or BlockPostOutcome.Quarantined:
                    RpcLog.Posted(log, id.Number, id.Hash.ToString(), call.Chain.ChainId, result.Outcome.ToString());
                    return;
                case BlockPostOutcome.Contradicted:
                    throw RpcException.Server(
                        $"block {id.Number} {id.Hash} was rejected: "
                        + $"block {result.Other!.Value.Number} of this chain is {result.Other.Value.Hash}");
                case BlockPostOutcome.NotServed:
                    throw RpcException.Server($"chain {call.Chain.ChainId} has no store here");
            }

            if (time.GetElapsedTime(start) >= settings.RpcLimits.PostTimeout)
            {
                throw RpcException.Server(last == BlockPostOutcome.Queued
                    ? "the block was accepted but is not durable yet because the store is slow; post it again to check"
                    : "the block cannot be queued: the quarantine at its height, the memory budget or the write queue is full");
            }

            await Task.Delay(delay, time, call.Caller.Aborted);
        }
    }
}
