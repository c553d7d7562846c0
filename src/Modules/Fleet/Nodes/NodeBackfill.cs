using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Documents;
using OpSync.Grains.Ranges;
using OpSync.Modules.Fleet.Driving;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Requests a backfill of the blocks that one node needs. Overlapping ranges share their downloads.</summary>
internal sealed class NodeBackfill(string node, IGrainFactory grains, TimeProvider time)
{
    /// <summary>Maximum wait for the range. A slower request continues in the background.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMilliseconds(500);

    private Task<string>? _request;
    private PostedRange? _posted;

    /// <summary>Returns the status text for the node.</summary>
    /// <param name="top">The stored block at which the range is anchored.</param>
    public async Task<string> RequestAsync(ChainSpec chain, NodeStep.Fetch fetch, BlockId? top, CancellationToken stop)
    {
        string missing = $"The node needs blocks from {fetch.First} on, which are not stored";
        if (!NodeRetentionHold.CanBackfill(chain, fetch.First, fetch.Last))
        {
            return $"{missing}. They are too many to backfill: restore it from a newer snapshot.";
        }

        if (_request is null && top is { } anchor)
        {
            _request = PostAsync(chain.ChainId, fetch.First, anchor, missing);
            await _request.WaitAtMostAsync(RequestTimeout, time, stop);
        }

        if (_request is not { IsCompleted: true } completed) return $"{missing} yet. They are being requested.";
        _request = null;
        return await completed;
    }

    private async Task<string> PostAsync(ulong chainId, ulong first, BlockId anchor, string missing)
    {
        try
        {
            if (_posted is { } open)
            {
                RangeReport range = await grains.GetRange(chainId, open.Id).GetReport();
                if (range.State != RangeState.Unknown && !range.State.HasEnded())
                {
                    if (time.GetElapsedTime(open.At) >= ChainCore.RepostInterval) await SendAsync(chainId, open.Post);
                    return $"{missing} yet. They are being fetched: {range.Stored} so far. {range.StallText}".TrimEnd();
                }
            }

            string purpose = RangePurpose.ForNode(node);
            RangePost post = new(first, anchor.Number, anchor, TrustRank.Signed, null, RangePriority.Fleet, Purpose: purpose);
            RangePostResult posted = await SendAsync(chainId, post);
            return posted.Refusal is { } refusal ? $"{missing}: {refusal}" : $"{missing} yet. They are being fetched.";
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return $"{missing}. The request for them failed and will be retried: {e.GetBaseException().Message}";
        }
    }

    private async Task<RangePostResult> SendAsync(ulong chainId, RangePost post)
    {
        RangePostResult posted = await grains.GetChain(chainId).PostRange(post);
        _posted = posted.RangeId is { } id ? new PostedRange(id, post, time.GetTimestamp()) : null;
        return posted;
    }

    private sealed record PostedRange(string Id, RangePost Post, long At);
}
