using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Sync.Ranges;

/// <summary>Feeds a <see cref="RangeSync"/> with events, and has its commands carried out in batches.</summary>
/// <remarks>There is no await here, so nothing can come between a step and its commands.</remarks>
public sealed class RangeRunner(RangeSync core, IRangeRunnerHost host)
{
    /// <summary>Granularity of the core's deadlines: <see cref="Tick"/> is called this often.</summary>
    public static readonly TimeSpan TickPeriod = TimeSpan.FromMilliseconds(50);

    /// <summary>Most promotions whose answers come back as one event.</summary>
    private const int PromoteBatchMax = 64;

    /// <summary>An id that the core gives to no request.</summary>
    private const ulong NoRequest = 0;

    /// <summary>Peers hear this often how many of their blocks are proven.</summary>
    private static readonly TimeSpan ProvenPeriod = TimeSpan.FromSeconds(1);

    private readonly Queue<RangeEvent> _events = new();   // bounded by what the current step calls and tells
    private readonly HashSet<PeerKey> _requestedPeers = [];
    private readonly Dictionary<PeerKey, int> _proven = [];   // blocks of each peer, since it was told
    private TimeSpan _provenReportedAt;
    private TimeSpan _wakeAt;
    private WindowShare _share;
    private bool _isStepping;

    /// <summary>How urgent the range is beside others; greater is more urgent.</summary>
    public int Priority { get; set; }

    /// <summary>The highest block that is trusted and not there yet.</summary>
    public BlockId? Cursor => core.CursorBlock;

    /// <summary>How it ended; <see cref="RangeResult.None"/> while it runs.</summary>
    public RangeResult Result => core.Result;

    public RangeStatus Status => core.GetStatus(host.Now);

    /// <summary>Hands the core one event and has its commands carried out.</summary>
    /// <remarks>If a call is answered at once, its event comes in the middle of a step. It waits in a queue until the step ends,
    /// since the step still reads the core's lists.</remarks>
    public void Step(RangeEvent input)
    {
        _events.Enqueue(input);
        if (_isStepping) return;
        _isStepping = true;
        try
        {
            while (_events.TryDequeue(out RangeEvent? next)) StepOnce(next);
        }
        finally
        {
            _isStepping = false;
        }
    }

    /// <summary>Does what is due.</summary>
    public void Tick()
    {
        if (core.Result != RangeResult.None) return;
        WindowShare share = host.Claim(core.PriorityOf(Priority), core.DesiredShare, core.BytesHeld);
        if (share != _share) Step(new RangeEvent.Room(_share = share));
        if (host.Now >= _wakeAt) Step(new RangeEvent.Tick());
        if (host.Now - _provenReportedAt >= ProvenPeriod) ReportProven();
    }

    /// <summary>A peer has taken the first of the items that it was asked for.</summary>
    public void OnAccepted(PeerKey peer, BlockRequest[] items, int accepted, TimeSpan retryAfter, RefusalReason reason)
    {
        if (accepted >= items.Length) return;
        ulong[] refused = Array.ConvertAll(items[accepted..], static i => i.RequestId);
        Step(new RangeEvent.Refused(peer, refused, retryAfter, reason));
    }

    /// <summary>Requests ended.</summary>
    /// <param name="isCurrent">False if a former activation made the requests. Their blocks are as good as any, but this one may
    /// use their ids for other requests.</param>
    public void OnReplies(IReadOnlyList<FetchReply> replies, bool isCurrent) => Step(new RangeEvent.Replied(isCurrent
        ? replies
        : [.. replies.Where(static r => r.Outcome == FetchOutcome.Good).Select(static r => r with { RequestId = NoRequest })]));

    /// <summary>Gives up what the range holds and asks for. Another activation goes on with what is stored.</summary>
    public void Abandon()
    {
        foreach (BlockId block in core.Step(new RangeEvent.Cancel(), host.Now).Reject) host.Reject(block);
        foreach (PeerKey peer in _requestedPeers) host.Cancel(peer, null);
    }

    private void StepOnce(RangeEvent input)
    {
        RangeCommands todo = core.Step(input, host.Now);
        _wakeAt = todo.WakeAt;

        // Store first, ask second: a crash in between repeats a request and loses no block.
        foreach (BlockId[] batch in todo.Promote.Chunk(PromoteBatchMax)) host.Promote(batch);
        foreach (BlockId block in todo.Reject) host.Reject(block);
        foreach (MisbehaviorReport report in todo.Penalize) host.ReportMisbehavior(report);
        foreach (PeerKey peer in todo.Proven) _proven[peer] = _proven.GetValueOrDefault(peer) + 1;
        foreach (RequestCancellation cancellation in todo.Cancel) host.Cancel(cancellation.Peer, [.. cancellation.RequestIds]);
        foreach (RequestBatch requests in todo.Requests)
        {
            _requestedPeers.Add(requests.Peer);
            host.RequestBlocks(requests.Peer, [.. requests.Items], core.PriorityAt(requests.Peer, Priority));
        }

        host.OnStepped(todo);
        if (todo.Finished == RangeResult.None) return;
        foreach (PeerKey peer in _requestedPeers) host.Cancel(peer, null);
        ReportProven();
        host.Finish(todo.Finished);
    }

    private void ReportProven()
    {
        _provenReportedAt = host.Now;
        foreach ((PeerKey peer, int blocks) in _proven) host.CreditVerified(peer, blocks);
        _proven.Clear();
    }
}
