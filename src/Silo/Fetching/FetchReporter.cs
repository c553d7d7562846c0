using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;

namespace OpSync.Silo.Fetching;

/// <summary>Reports request outcomes to range and peer grains, in batches.</summary>
internal sealed class FetchReporter
{
    private readonly GrainBatcher<RangeKey, FetchReply> _replies;
    private readonly GrainBatcher<PeerKey, CompletedRequest> _ends;
    private readonly Guid _sender = Guid.NewGuid();
    private long _blocksReceived;
    private long _bytesReceived;

    public FetchReporter(IGrainFactory grains, TimeProvider time, ILogger<FetchReporter> log)
    {
        _replies = new(
            (range, items, _) => grains.GetRange(range.ChainId, range.RangeId).Deliver(new ReplyBatch(range.Generation, items)),
            time, log);
        _ends = new(
            (peer, items, sequence) => grains.GetPeer(peer.Value).Report(new OutcomeBatch(items, _sender, sequence)), time, log);
    }

    /// <summary>Total number of reports that were dropped.</summary>
    public long Dropped => _replies.Dropped + _ends.Dropped;

    /// <summary>Total number of blocks that passed verification.</summary>
    public long BlocksReceived => Interlocked.Read(ref _blocksReceived);

    /// <summary>Total size of those blocks.</summary>
    public long BytesReceived => Interlocked.Read(ref _bytesReceived);

    /// <summary>Reports a block that passed verification.</summary>
    /// <param name="fetched">The response that contained it.</param>
    /// <param name="facts">The fields that the verifier decoded.</param>
    /// <param name="isQueued">True if the block is queued in the store writer, false if it is in quarantine.</param>
    public void ReportSuccess(in FetchedResponse fetched, in BlockInfo facts, int size, bool isQueued)
    {
        Interlocked.Increment(ref _blocksReceived);
        Interlocked.Add(ref _bytesReceived, size);
        _replies.Post(fetched.Range, new FetchReply(
            fetched.Item.RequestId,
            fetched.Peer,
            fetched.Item.Number,
            FetchOutcome.Good,
            new BlockRecord(facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, size),
            IsQueued: isQueued));
        _ends.Post(fetched.Peer, new CompletedRequest(
            FetchOutcome.Good, size, fetched.Elapsed, fetched.FirstByteAfter,
            fetched.Late, fetched.Range.ChainId, fetched.Item.Number,
            AwaitsVerification: true));
    }

    /// <summary>
    /// Reports a response without a usable block. A late response is reported only to the peer grain, because the range has
    /// already received a timeout.
    /// </summary>
    public void ReportFailure(in FetchedResponse fetched, FetchOutcome outcome, int bytes, ChainRulesMismatch? gap = null)
    {
        if (!fetched.Late) _replies.Post(fetched.Range, NoBlock(fetched.Peer, fetched.Item, outcome, gap));
        _ends.Post(fetched.Peer, new CompletedRequest(
            outcome, bytes, fetched.Elapsed, fetched.FirstByteAfter,
            fetched.Late, fetched.Range.ChainId, fetched.Item.Number, gap));
    }

    /// <summary>Waits until every report is delivered or dropped.</summary>
    public Task DrainAsync() => Task.WhenAll(_replies.DrainAsync(), _ends.DrainAsync());

    /// <summary>Reports a request that ended without a response.</summary>
    /// <param name="outcome">The outcome reported to the range.</param>
    /// <param name="elapsed">Duration of the request.</param>
    /// <param name="forPeer">The outcome for the peer grain, if it differs.</param>
    public void ReportEnded(
        PeerKey peer, RangeKey range, in BlockRequest item, FetchOutcome outcome, TimeSpan elapsed, FetchOutcome? forPeer = null)
    {
        _replies.Post(range, NoBlock(peer, item, outcome));
        _ends.Post(peer, new CompletedRequest(forPeer ?? outcome, 0, elapsed, ChainId: range.ChainId, Number: item.Number));
    }

    /// <summary>Reports the outcome of a request to the source's grain.</summary>
    public void ReportEnded(PeerKey source, ulong chainId, PeerRequest request, PeerResponse response)
    {
        int bytes = (response.Value as CheckedBlock[])?.Sum(static b => b.Wire.Length) ?? 0;
        bool isInvalid = response.Outcome is FetchOutcome.Malformed or FetchOutcome.HashMismatch;

        // Only block requests contribute to a source's response time estimate.
        TimeSpan elapsed = isInvalid && !request.IsForBlocks ? TimeSpan.Zero : response.Elapsed;
        _ends.Post(source, new CompletedRequest(
            isInvalid ? FetchOutcome.Malformed : response.Outcome, bytes, elapsed, ChainId: chainId, Number: request.Height));
    }

    private static FetchReply NoBlock(PeerKey peer, in BlockRequest item, FetchOutcome outcome, ChainRulesMismatch? gap = null) =>
        new(item.RequestId, peer, item.Number, outcome, null, gap);
}
