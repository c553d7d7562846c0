using OpSync.Codec.Primitives;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Storing;
using OpSync.Sync.Asking;
using OpSync.Sync.Peers;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

// What the runner orders: calls to peers and blocks, each bounded in time.
internal sealed partial class SyncRangeGrain
{
    TimeSpan IRangeWorld.Now => Now;

    void IRangeWorld.Ask(PeerKey peer, AskItem[] items, int priority) =>
        _ = AskAsync(peer, new FetchOrder(_key, items, priority, Document.AnchorRank));

    void IRangeWorld.Promote(BlockId[] blocks) => _ = PromoteAsync(blocks);

    void IRangeWorld.Charge(Charge charge) => _ = TellAsync("peer", () => GrainFactory.GetPeer(charge.Peer.Value).Charge(
        new PeerCharge(_key.ChainId, charge.Sent, charge.Trusted, Document.AnchorRank)));

    void IRangeWorld.Prove(PeerKey peer, int blocks) =>
        _ = TellAsync("peer", () => GrainFactory.GetPeer(peer.Value).Proven(blocks));

    void IRangeWorld.Cancel(PeerKey peer, ulong[]? requestIds)
    {
        IPeerGrain grain = GrainFactory.GetPeer(peer.Value);
        _ = TellAsync("peer", () => requestIds is null ? grain.Cancel(_key) : grain.CancelRequests(_key, requestIds));
    }

    WindowShare IRangeWorld.Claim(int priority, WindowShare wanted, long held) =>
        shares.Claimed(_key, priority, wanted, time.GetElapsedTime(0), held);

    void IRangeWorld.OnStepped(RangeCommands done)
    {
        foreach (Contradiction found in done.Contradictions) Remember(found);
        if (Document.State != RangeState.Paused) _ = _headers?.GoOnAsync(_runner?.Cursor);
    }

    void IRangeWorld.Finish(RangeResult result) => _ = FinishAsync(result);

    /// <inheritdoc/>
    /// <remarks>If the call is lost, the payload only stays a few minutes longer, until its idle grain is collected. If the range
    /// ended in a former activation, <see cref="_key"/> was never set in this one.</remarks>
    public void Reject(BlockId block) =>
        _ = TellAsync("block", () => GrainFactory.GetBlock(RangeGrainKey.Parse(this).ChainId, block.Number).Reject(block.Hash));

    private async Task AskAsync(PeerKey peer, FetchOrder order)
    {
        // If this activation may have been frozen, another one may have replaced it. The next tick finds out: ask nothing before.
        FetchAnswer? answer = null;
        if (Epoch.IsHeld) answer = await CallAsync("peer", () => GrainFactory.GetPeer(peer.Value).Fetch(order));
        answer ??= new FetchAnswer(0, CallRetry, RefusalReason.Unreachable);
        _runner?.OnTaken(peer, order.Items, answer.Taken, answer.RetryAfter, answer.Reason);
    }

    private async Task PromoteAsync(BlockId[] blocks)
    {
        TrustRank rank = Document.AnchorRank;
        PromoteVerdict[] verdicts = await Task.WhenAll(Array.ConvertAll(blocks, block => CallAsync(
            "block", () => GrainFactory.GetBlock(_key.ChainId, block.Number).Promote(new PromoteOrder(block.Hash, rank, _key)))));

        // Others stored some of these blocks, perhaps with a lower rank than this range's anchor gives.
        _raiseRank |= verdicts.Contains(PromoteVerdict.Stored);
        Step(new RangeEvent.PromoteAnswered(
            [.. blocks.Zip(verdicts, static (block, verdict) => new PromoteReply(block, ToAnswer(verdict)))]));

        static PromoteAnswer ToAnswer(PromoteVerdict verdict) => verdict switch
        {
            PromoteVerdict.Queued => PromoteAnswer.Queued,
            PromoteVerdict.Missing => PromoteAnswer.Missing,
            PromoteVerdict.Busy => PromoteAnswer.Busy,
            PromoteVerdict.Stored => PromoteAnswer.Stored,
            _ => PromoteAnswer.Unknown,
        };
    }

    /// <returns>The default if the call failed: other work goes on.</returns>
    private async Task<T?> CallAsync<T>(string grain, Func<Task<T>> call)
    {
        try
        {
            return await call().WaitAsync(options.Value.CallTimeout, time);
        }
        catch (Exception e) when (Outage.Is(e))
        {
            Log.CallFailed(log, grain, e);
            return default;
        }
    }

    private Task TellAsync(string grain, Func<Task> call) => CallAsync(grain, async () =>
    {
        await call();
        return true;
    });
}
