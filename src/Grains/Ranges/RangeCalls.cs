using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>Makes a range's calls to peer and block grains, each with a timeout. A failed call is only logged.</summary>
internal sealed class RangeCalls(IGrainFactory grains, TimeSpan timeout, TimeProvider time, ILogger log)
{
    /// <summary>A slow silo or store fails hundreds of calls together, and logging each one would slow it down further.</summary>
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(10);

    private long? _loggedAt;

    public Task<FetchBatchResult?> FetchAsync(PeerKey peer, FetchBatch batch) =>
        CallAsync("peer", () => grains.GetPeer(peer.Value).Fetch(batch));

    public Task<PromoteVerdict[]> PromoteAsync(RangeKey range, BlockId[] blocks, TrustRank rank) =>
        Task.WhenAll(Array.ConvertAll(blocks, block => CallAsync(
            "block", () => grains.GetBlock(range.ChainId, block.Number).Promote(new PromoteRequest(block.Hash, rank, range)))));

    /// <remarks>If the call is lost, the payload stays in memory for a few minutes, until its idle grain is collected.</remarks>
    public void Reject(ulong chainId, BlockId block) =>
        _ = NotifyAsync("block", () => grains.GetBlock(chainId, block.Number).Reject(block.Hash));

    public void NotifyPeer(PeerKey peer, Func<IPeerGrain, Task> call) =>
        _ = NotifyAsync("peer", () => call(grains.GetPeer(peer.Value)));

    /// <returns>The default value if the call failed, so that other work continues.</returns>
    private async Task<T?> CallAsync<T>(string grain, Func<Task<T>> call)
    {
        try
        {
            return await call().WaitAsync(timeout, time);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            if (_loggedAt is { } at && time.GetElapsedTime(at) < LogInterval) return default;
            _loggedAt = time.GetTimestamp();
            SharedLog.CallFailed(log, grain, e);
            return default;
        }
    }

    private Task NotifyAsync(string grain, Func<Task> call) => CallAsync(grain, async () =>
    {
        await call();
        return true;
    });
}
