using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;

namespace OpSync.Silo.Fetching;

/// <summary>Tells ranges and peers how requests ended, in batches.</summary>
internal sealed class FetchReporter
{
    private readonly GrainBatcher<RangeKey, FetchReply> _replies;
    private readonly GrainBatcher<PeerKey, CompletedRequest> _ends;
    private readonly Guid _sender = Guid.NewGuid();

    public FetchReporter(IGrainFactory grains, TimeProvider time, ILogger<FetchReporter> log)
    {
        _replies = new((range, items, _) => grains.GetRange(range.ChainId, range.RangeId).Deliver(new ReplyBatch(range.Generation, items)), time, log);
        _ends = new((peer, items, sequence) => grains.GetPeer(peer.Value).Report(new OutcomeBatch(items, _sender, sequence)), time, log);
    }

    /// <summary>Reports that never arrived, so far.</summary>
    public long Dropped => _replies.Dropped + _ends.Dropped;

    /// <summary>Reports a block that passed the checks.</summary>
    /// <param name="fetched">The answer it came in.</param>
    /// <param name="facts">What the verifier read from it.</param>
    /// <param name="isQueued">True if the store writer already has it, false if it is in quarantine.</param>
    public void ReportSuccess(in FetchedResponse fetched, in BlockInfo facts, int size, bool isQueued)
    {
        _replies.Post(fetched.Range, new FetchReply(
            fetched.Item.RequestId,
            fetched.Peer,
            fetched.Item.Number,
            FetchOutcome.Good,
            new BlockRecord(facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, size),
            IsQueued: isQueued));
        _ends.Post(fetched.Peer, new CompletedRequest(
            FetchOutcome.Good, size, fetched.Elapsed, fetched.FirstByteAfter, fetched.Late, fetched.Range.ChainId, fetched.Item.Number,
            AwaitsVerification: true));
    }

    /// <summary>Reports an answer that held no block, or none that could be kept. If the request was late, only the peer's grain
    /// is told: the range has already heard of the timeout.</summary>
    public void ReportFailure(in FetchedResponse fetched, FetchOutcome outcome, int bytes, ChainRulesMismatch? gap = null)
    {
        if (!fetched.Late) _replies.Post(fetched.Range, NoBlock(fetched.Peer, fetched.Item, outcome, gap));
        _ends.Post(fetched.Peer, new CompletedRequest(
            outcome, bytes, fetched.Elapsed, fetched.FirstByteAfter, fetched.Late, fetched.Range.ChainId, fetched.Item.Number, gap));
    }

    /// <summary>Waits until every report is delivered or given up.</summary>
    public Task DrainAsync() => Task.WhenAll(_replies.DrainAsync(), _ends.DrainAsync());

    /// <summary>Reports a request that ended without an answer.</summary>
    /// <param name="outcome">What became of it.</param>
    /// <param name="elapsed">How long it took.</param>
    /// <param name="forPeer">The outcome for the peer's grain, if it differs from the one for the range.</param>
    public void ReportEnded(PeerKey peer, RangeKey range, in BlockRequest item, FetchOutcome outcome, TimeSpan elapsed, FetchOutcome? forPeer = null)
    {
        _replies.Post(range, NoBlock(peer, item, outcome));
        _ends.Post(peer, new CompletedRequest(forPeer ?? outcome, 0, elapsed, ChainId: range.ChainId, Number: item.Number));
    }

    /// <summary>Reports the end of a question to the source's grain.</summary>
    public void ReportEnded(PeerKey source, ulong chainId, PeerRequest request, PeerResponse response)
    {
        int bytes = (response.Value as CheckedBlock[])?.Sum(static b => b.Wire.Length) ?? 0;
        bool isInvalid = response.Outcome is FetchOutcome.Malformed or FetchOutcome.HashMismatch;

        // How fast a source gives blocks is learned from blocks alone.
        TimeSpan elapsed = isInvalid && !request.IsForBlocks ? TimeSpan.Zero : response.Elapsed;
        _ends.Post(source, new CompletedRequest(
            isInvalid ? FetchOutcome.Malformed : response.Outcome, bytes, elapsed, ChainId: chainId, Number: request.Height));
    }

    private static FetchReply NoBlock(PeerKey peer, in BlockRequest item, FetchOutcome outcome, ChainRulesMismatch? gap = null) =>
        new(item.RequestId, peer, item.Number, outcome, null, gap);
}
