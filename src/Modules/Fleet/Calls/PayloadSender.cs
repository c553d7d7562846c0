using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Payloads;
using OpSync.Silo.Http;

namespace OpSync.Modules.Fleet.Calls;

/// <summary>The response to a payload call.</summary>
/// <param name="Duration">Time that the node took, without any wait for the store or for memory.</param>
internal readonly record struct PayloadReply(JsonElement Result, NodeRpcResponse? Error, TimeSpan Duration);

/// <summary>Sends the payload calls of one step to a node.</summary>
internal sealed class PayloadSender(
    PayloadProvider payloads, NodeRpc rpc, StoreAccess access, OwnWaitTimer ownWaits, CancellationToken cancellationToken)
{
    /// <summary>Calls that start before the thread pool's other work runs. Fewer cause more thread wakeups.</summary>
    private const int StartsPerTurn = 16;

    /// <summary>
    /// Starts the calls of lagging nodes a few at a time, on half of the cores. Otherwise every step of the tip path would queue
    /// behind one call per lagging node. A call leaves this scheduler at its first wait.
    /// </summary>
    private static readonly TaskFactory CatchUp = new(
        CancellationToken.None, TaskCreationOptions.HideScheduler, TaskContinuationOptions.None,
        new ConcurrentExclusiveSchedulerPair(TaskScheduler.Default, Math.Max(1, Environment.ProcessorCount / 2), StartsPerTurn)
            .ConcurrentScheduler);

    /// <param name="kind">The expected JSON kind of the result.</param>
    /// <param name="hasBlock">Queries whether the node has the block; null if no query shows that.</param>
    /// <inheritdoc cref="PayloadProvider.AcquireAsync" path="/exception"/>
    public async Task<PayloadReply> SendAsync(
        BlockId block, PayloadForm form, JsonValueKind kind, Func<Task<bool>>? hasBlock = null)
    {
        ownWaits.Start();
        try
        {
            PayloadCallCache.Call call =
                await payloads.AcquireAsync(block, form, access, cancellationToken).ConfigureAwait(false);
            using PayloadBody body = new(payloads, block, call, rpc.Time);
            Task<PayloadReply> reply =
                payloads.IsAtTip(block) ? CallAsync(body, kind, hasBlock) : StartInTurn(body, kind, hasBlock);
            return await reply.ConfigureAwait(false);
        }
        finally
        {
            ownWaits.Stop();   // if the call has not started
        }
    }

    /// <inheritdoc cref="PayloadProvider.Prefetch"/>
    public void Prefetch(BlockId block, PayloadForm form) => payloads.Prefetch(block, form);

    private Task<PayloadReply> StartInTurn(RequestBody body, JsonValueKind kind, Func<Task<bool>>? hasBlock) =>
        CatchUp.StartNew(() => CallAsync(body, kind, hasBlock), cancellationToken).Unwrap();

    private async Task<PayloadReply> CallAsync(RequestBody body, JsonValueKind kind, Func<Task<bool>>? hasBlock)
    {
        ownWaits.Stop();
        long began = rpc.Time.GetTimestamp();
        (JsonElement result, NodeRpcResponse? error) = await rpc.WorkAsync(body, kind, hasBlock).ConfigureAwait(false);
        return new PayloadReply(result, error, rpc.Time.GetElapsedTime(began));
    }
}
