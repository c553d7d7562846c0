using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

// Executes the runner's commands: calls to peer and block grains, each with a timeout.
internal sealed partial class SyncRangeGrain
{
    TimeSpan IRangeRunnerHost.Now => Now;

    void IRangeRunnerHost.RequestBlocks(PeerKey peer, BlockRequest[] items, int priority) =>
        _ = FetchAsync(peer, new FetchBatch(_key, items, priority, Document.AnchorRank));

    void IRangeRunnerHost.Promote(BlockId[] blocks) => _ = PromoteAsync(blocks);

    void IRangeRunnerHost.ReportMisbehavior(MisbehaviorReport report) =>
        _ = NotifyAsync("peer", () => GrainFactory.GetPeer(report.Peer.Value).ReportHashMismatch(
            new HashMismatchReport(_key.ChainId, report.Sent, report.Trusted, Document.AnchorRank)));

    void IRangeRunnerHost.CreditVerified(PeerKey peer, int blocks) =>
        _ = NotifyAsync("peer", () => GrainFactory.GetPeer(peer.Value).ReportVerified(blocks));

    void IRangeRunnerHost.Cancel(PeerKey peer, ulong[]? requestIds)
    {
        IPeerGrain grain = GrainFactory.GetPeer(peer.Value);
        _ = NotifyAsync("peer", () => requestIds is null ? grain.Cancel(_key) : grain.CancelRequests(_key, requestIds));
    }

    WindowShare IRangeRunnerHost.Claim(int priority, WindowShare wanted, long held) =>
        shares.UpdateClaim(_key, priority, wanted, time.GetElapsedTime(0), held);

    void IRangeRunnerHost.OnStepped(RangeCommands done)
    {
        foreach (HashConflict found in done.Conflicts) RecordConflict(found);
        if (Document.State != RangeState.Paused) _ = _headers?.ContinueAsync(_runner?.Cursor);
    }

    void IRangeRunnerHost.Finish(RangeResult result) => _ = FinishAsync(result);

    /// <inheritdoc/>
    /// <remarks>
    /// If the call is lost, the payload only stays in memory for a few more minutes, until its idle grain is collected. If the
    /// range ended in a previous activation, <see cref="_key"/> was never set in this one.
    /// </remarks>
    public void Reject(BlockId block) =>
        _ = NotifyAsync("block", () => GrainFactory.GetBlock(RangeGrainKey.Parse(this).ChainId, block.Number).Reject(block.Hash));

    private async Task FetchAsync(PeerKey peer, FetchBatch batch)
    {
        // If this activation was frozen, another one may have replaced it. Send nothing until the next tick has checked.
        FetchBatchResult? response = null;
        if (Epoch.IsHeld) response = await CallAsync("peer", () => GrainFactory.GetPeer(peer.Value).Fetch(batch));
        response ??= new FetchBatchResult(0, CallRetryDelay, RefusalReason.Unreachable);
        _runner?.OnAccepted(peer, batch.Items, response.Accepted, response.RetryAfter, response.Reason);
    }

    private async Task PromoteAsync(BlockId[] blocks)
    {
        TrustRank rank = Document.AnchorRank;
        PromoteVerdict[] verdicts = await Task.WhenAll(Array.ConvertAll(blocks, block => CallAsync(
            "block",
            () => GrainFactory.GetBlock(_key.ChainId, block.Number).Promote(new PromoteRequest(block.Hash, rank, _key)))));

        // Some of these blocks were already stored, possibly with a lower rank than this range's anchor gives.
        _raiseRank |= verdicts.Contains(PromoteVerdict.Stored);
        Step(new RangeEvent.PromoteAnswered(
            [.. blocks.Zip(verdicts, static (block, verdict) => new PromoteReply(block, ToOutcome(verdict)))]));

        static PromoteOutcome ToOutcome(PromoteVerdict verdict) => verdict switch
        {
            PromoteVerdict.Queued => PromoteOutcome.Queued,
            PromoteVerdict.Missing => PromoteOutcome.Missing,
            PromoteVerdict.Busy => PromoteOutcome.Busy,
            PromoteVerdict.Stored => PromoteOutcome.Stored,
            _ => PromoteOutcome.Unknown,
        };
    }

    /// <returns>The default value if the call failed, so that other work continues.</returns>
    private async Task<T?> CallAsync<T>(string grain, Func<Task<T>> call)
    {
        try
        {
            return await call().WaitAsync(options.Value.CallTimeout, time);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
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
