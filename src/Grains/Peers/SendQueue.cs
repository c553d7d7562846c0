using OpSync.Contracts.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Grains.Peers;

/// <summary>The data source for which a <see cref="SendQueue"/> holds requests.</summary>
/// <remarks>A <c>responseBytes</c> parameter is the expected size of each call's response.</remarks>
internal interface IQueueSource
{
    int BatchMaxOf(int responseBytes);

    RequestGrant Admit(PeerRequester requester, int wanted, int responseBytes);

    /// <summary>Sends a request whose calls were admitted.</summary>
    Task<PeerResponse> SendAsync(ulong chainId, PeerRequest request, int calls, int responseBytes);
}

/// <summary>
/// Holds the requests to an execution client or an RPC endpoint until <see cref="PeerAdmission"/> has admitted their calls, for
/// at most <see cref="WaitMax"/>. Runs in the source's grain.
/// </summary>
/// <remarks>
/// Each caller has a lane per type of request, whose oldest request goes first. The queue does not choose between lanes: each of
/// them asks for admission again and again, as a range does.
/// </remarks>
internal sealed class SendQueue(IQueueSource source, TimeProvider time, Func<TimeSpan> clock)
{
    /// <summary>Maximum number of waiting requests per lane. The gateways' limits on streams and calls bound the lanes.</summary>
    private const int LaneLengthMax = 2_048;

    /// <summary>Maximum wait, after which the caller can try another source.</summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(2);

    /// <summary>Interval at which tokens and deadlines are checked while requests are waiting.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly List<Lane> _lanes = [];   // with waiting requests, the most urgent first
    private readonly ReceiptSizes _sizes = new();
    private bool _isPolling;
    private bool _isContinuing;

    public async Task<PeerResponse> SendAsync(ulong chainId, PeerRequest request)
    {
        Lane lane = FindLane(chainId, request);
        if (lane.Waiting.Count == LaneLengthMax) return Refuse(new RequestGrant(0, WaitMax, RefusalReason.InFlightFull));
        TimeSpan now = clock();
        QueuedRequest queued = new(chainId, request, _sizes, now - request.Age, now + WaitMax);
        lane.Waiting.Insert(lane.Waiting.FindLastIndex(other => other.Since <= queued.Since) + 1, queued);
        Continue();
        if (_lanes.Count > 0 && !_isPolling) PollAsync().Ignore();
        return await queued.ReadAsync();
    }

    /// <summary>Sends what the limits allow, and ends the wait of the requests that cannot be sent in time.</summary>
    public void Continue()
    {
        // A request that is backed off ends at once, inside this loop.
        if (_isContinuing || _lanes.Count == 0) return;
        _isContinuing = true;
        try
        {
            foreach (Lane lane in _lanes) Continue(lane, clock());
            _lanes.RemoveAll(static lane => lane.Waiting.Count == 0);
        }
        finally
        {
            _isContinuing = false;
        }
    }

    private void Continue(Lane lane, TimeSpan now)
    {
        // Waiting for the tokens of a whole batch keeps the batches large, but lets others go first.
        bool mayAsk = lane.Refusal.Reason != RefusalReason.RateLimited || now >= lane.RetryAt
            || lane.Requester.Priority == RangePriority.Tip;
        while (lane.Waiting is [var next, ..])
        {
            int bytes = next.ResponseBytes;
            int wanted = Math.Min(next.CountWanted(), source.BatchMaxOf(bytes));
            if (wanted == 0)
            {
                lane.Waiting.RemoveAt(0);
                next.EndWait(refusal: null);
                continue;
            }

            if (!mayAsk) break;
            RequestGrant grant = source.Admit(lane.Requester, wanted, bytes);
            if (grant.Granted > 0) next.Start(grant.Granted, part => SendPartAsync(next.ChainId, part, grant.Granted, bytes));
            lane.Refusal = grant;
            lane.RetryAt = grant.RetryAfter < TimeSpan.FromDays(1) ? now + grant.RetryAfter : TimeSpan.MaxValue;
            mayAsk = grant.Reason is null;
        }

        bool isUsable = lane.Refusal.Reason is RefusalReason.RateLimited or RefusalReason.InFlightFull;
        lane.Waiting.RemoveAll(queued =>
        {
            if (isUsable && queued.Deadline > lane.RetryAt && queued.Deadline > now) return false;
            queued.EndWait(Refuse(lane.Refusal with { RetryAfter = lane.RetryAt > now ? lane.RetryAt - now : PollInterval }));
            return true;
        });
    }

    private async Task<PeerResponse> SendPartAsync(ulong chainId, PeerRequest part, int calls, int responseBytes)
    {
        PeerResponse response = await source.SendAsync(chainId, part, calls, responseBytes);
        if (part is GetReceiptsRequest) _sizes.Observe(response, calls);
        Continue();
        return response;
    }

    private async Task PollAsync()
    {
        _isPolling = true;
        try
        {
            while (_lanes.Count > 0)
            {
                await Task.Delay(PollInterval, time);
                Continue();
            }
        }
        finally
        {
            _isPolling = false;
        }
    }

    private Lane FindLane(ulong chainId, PeerRequest request)
    {
        int priority = request.EffectivePriority;
        string caller = priority == RangePriority.Tip ? "" : request.Caller ?? "";
        PeerRequester requester = new($"{chainId}/{request.GetType().Name}/{priority}/{caller}", priority, caller);
        if (_lanes.Find(lane => lane.Requester == requester) is { } known) return known;
        Lane added = new(requester);
        _lanes.Insert(_lanes.FindLastIndex(lane => lane.Requester.Priority >= priority) + 1, added);
        return added;
    }

    private static PeerResponse Refuse(RequestGrant refusal) => refusal.Reason switch
    {
        RefusalReason.RateLimited => AtLimit(refusal, "its rate limit is used up"),
        RefusalReason.InFlightFull => AtLimit(refusal, "it has not answered the earlier calls yet"),
        RefusalReason.Resting => new PeerResponse(FetchOutcome.NotAsked, Problem: "its requests time out"),
        _ => new PeerResponse(FetchOutcome.NotAsked),
    };

    private static PeerResponse AtLimit(RequestGrant refusal, string problem) =>
        new(FetchOutcome.RateLimited, RetryAfter: refusal.RetryAfter, Problem: problem);

    private sealed class Lane(PeerRequester requester)
    {
        public PeerRequester Requester => requester;

        public List<QueuedRequest> Waiting { get; } = [];

        /// <summary>The latest result of asking for admission.</summary>
        public RequestGrant Refusal { get; set; }

        public TimeSpan RetryAt { get; set; }
    }
}
