using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Sync.Ranges;

/// <summary>Feeds events to a <see cref="RangeSync"/> and executes its commands in batches.</summary>
/// <remarks>Nothing is awaited, so no other work can interleave between a step and its commands.</remarks>
public sealed class RangeRunner(RangeSync core, IRangeRunnerHost host)
{
    /// <summary>Granularity of the core's deadlines: <see cref="Tick"/> is called this often.</summary>
    public static readonly TimeSpan TickPeriod = TimeSpan.FromMilliseconds(50);

    /// <summary>Maximum number of promotions per batch. Their responses arrive as one event.</summary>
    private const int PromoteBatchMax = 64;

    /// <summary>An ID that is never assigned to a request.</summary>
    private const ulong NoRequest = 0;

    /// <summary>Interval at which peers are credited for their verified blocks.</summary>
    private static readonly TimeSpan ProvenPeriod = TimeSpan.FromSeconds(1);

    private readonly Queue<RangeEvent> _events = new();   // bounded by the calls that the current step makes
    private readonly HashSet<PeerKey> _requestedPeers = [];
    private readonly Dictionary<PeerKey, int> _proven = [];   // verified blocks per peer since the last report
    private TimeSpan _provenReportedAt;
    private TimeSpan _wakeAt;
    private WindowShare _share;
    private bool _isStepping;

    /// <summary>Priority relative to other ranges; higher is more urgent.</summary>
    public int Priority { get; set; }

    /// <summary>The highest block whose hash is trusted but that has not arrived.</summary>
    public BlockId? Cursor => core.CursorBlock;

    /// <summary>How it ended; <see cref="RangeResult.None"/> while it runs.</summary>
    public RangeResult Result => core.Result;

    public RangeStatus Status => core.GetStatus(host.Now);

    /// <inheritdoc cref="RangeSync.CountPending"/>
    public (ulong Quarantined, ulong Requested) CountPending() => core.CountPending();

    /// <summary>Processes one event and executes the resulting commands.</summary>
    /// <remarks>
    /// A call that completes synchronously raises its event during the step. That event is queued until the step ends, because
    /// the step is still reading the command lists.
    /// </remarks>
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

    /// <summary>Runs the periodic work that is due.</summary>
    public void Tick()
    {
        if (core.Result != RangeResult.None) return;
        WindowShare share = host.Claim(core.PriorityOf(Priority), core.DesiredShare, core.BytesHeld);
        if (share != _share) Step(new RangeEvent.WindowResized(_share = share));
        if (host.Now >= _wakeAt) Step(new RangeEvent.Tick());
        if (host.Now - _provenReportedAt >= ProvenPeriod) ReportProven();
    }

    /// <summary>Reports how many leading items of a batch the peer accepted.</summary>
    /// <param name="silo">The silo that sends the requests; null outside a cluster.</param>
    public void OnAccepted(
        PeerKey peer, BlockRequest[] items, int accepted, TimeSpan retryAfter, RefusalReason reason, string? silo)
    {
        if (accepted < items.Length)
        {
            ulong[] refused = Array.ConvertAll(items[accepted..], static i => i.RequestId);
            Step(new RangeEvent.Refused(peer, refused, retryAfter, reason));
        }

        if (accepted > 0 && silo is not null && core.SiloOf(peer) != silo) Step(new RangeEvent.PeerLocated(peer, silo));
    }

    /// <summary>Reports request outcomes.</summary>
    /// <param name="isCurrent">
    /// False if a previous activation sent the requests. Their blocks are still usable, but this activation may have reused their
    /// IDs.
    /// </param>
    public void OnReplies(IReadOnlyList<FetchReply> replies, bool isCurrent) => Step(new RangeEvent.Replied(isCurrent
        ? replies
        : [.. replies.Where(static r => r.Outcome == FetchOutcome.Good).Select(static r => r with { RequestId = NoRequest })]));

    /// <summary>
    /// Releases the range's quarantined blocks and cancels its requests. Another activation resumes from the stored blocks.
    /// </summary>
    public void Abandon()
    {
        foreach (BlockId block in core.Step(new RangeEvent.Cancel(), host.Now).Reject) host.Reject(block);
        foreach (PeerKey peer in _requestedPeers) host.Cancel(peer, null);
    }

    private void StepOnce(RangeEvent input)
    {
        RangeCommands todo = core.Step(input, host.Now);
        _wakeAt = todo.WakeAt;

        // Store first, then request: a crash in between repeats a request but loses no block.
        foreach (BlockId[] batch in todo.Promote.Chunk(PromoteBatchMax)) host.Promote(batch);
        foreach (BlockId block in todo.Reject) host.Reject(block);
        foreach (MisbehaviorReport report in todo.Penalize) host.ReportMisbehavior(report);
        foreach (PeerKey peer in todo.Proven) _proven[peer] = _proven.GetValueOrDefault(peer) + 1;
        foreach (RequestCancellation cancellation in todo.Cancel) host.Cancel(cancellation.Peer, [.. cancellation.RequestIds]);
        foreach (RequestBatch requests in todo.Requests)
        {
            _requestedPeers.Add(requests.Peer);
            bool isUnproductive = !core.IsProductiveAt(requests.Peer, Priority);
            host.RequestBlocks(requests.Peer, [.. requests.Items], Priority, isUnproductive);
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
