using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Grains.Documents;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Grains.Peers;

/// <summary>Sends the requests that a connected peer's policy grants. After a refusal, the caller tries another source.</summary>
/// <remarks><see cref="PeerAdmission"/> lists the reasons to wait. The link of a banned peer is never connected.</remarks>
/// <param name="core">Has the current policy.</param>
/// <param name="findLink">Returns the current state of the link.</param>
/// <param name="clock">Returns the policy's monotonic time.</param>
internal sealed class PeerDispatcher(
    PeerKey peer, IPeerLinks links, IPeerRequestSender sender, FencingEpoch epoch, PeerSupervisor core, Func<LinkState> findLink,
    Func<TimeSpan> clock) : IQueueSource
{
    public static readonly FetchBatchResult NotConnected = new(0, TimeSpan.FromMilliseconds(500), RefusalReason.NotConnected);

    private int _otherRequestsInFlight;   // in-flight range requests that are not for blocks
    private int _calls;   // in flight for queued requests
    private int _tipCalls;   // among those
    private double _slots;   // that those calls take in the window

    public RecentWork Work { get; } = new();

    private SendQueue Queue => field ??= new SendQueue(this, epoch.Time, clock);

    private PeerPolicy Policy => core.Policy;

    private DateTimeOffset Wall => epoch.Time.GetUtcNow();

    /// <summary>After a freeze, another activation may have taken over. Nothing is sent until a tick has checked.</summary>
    private bool IsReady => epoch.IsHeld && findLink().Connected;

    public static PeerRequester RequesterOf(FetchBatch fetch) =>
        new(NameOf(fetch.Range), fetch.Priority, fetch.Caller) { IsUnproductive = fetch.IsUnproductive };

    /// <summary>Passes the granted part of a range's block requests to the link, which delivers the responses.</summary>
    public FetchBatchResult Fetch(FetchBatch fetch)
    {
        LinkState link = findLink();
        bool ready = link.Connected && PeerStatus.Serves(link, fetch.Range.ChainId);
        PeerRequester requester = RequesterOf(fetch);
        RequestGrant grant = AdmitBlocks(ready ? fetch.Items.Length : 0, requester);
        if (!ready && grant.Reason != RefusalReason.Banned)
            return link.Connected ? new(0, PeerStatusPublisher.Interval, RefusalReason.Unsupported) : NotConnected;

        if (grant.Granted > 0)
        {
            Work.Add(fetch.Range.ChainId, fetch.Range.RangeId, clock());
            IEnumerable<BlockRequest> granted = fetch.Items.Take(grant.Granted)
                .Select(item => item with { Priority = requester.MemoryPriority, Rank = fetch.Rank });
            foreach (BlockRequest[] items in granted.Chunk(Policy.Execution?.BatchMaxOf(null) ?? grant.Granted))
                links.Fetch(peer, fetch.Range, items, Policy.Timeout, epoch.Value);
        }

        return new FetchBatchResult(grant.Granted, grant.RetryAfter, grant.Reason ?? RefusalReason.None);
    }

    /// <summary>Sends any other request, and returns its response.</summary>
    public async Task<PeerResponse> SendAsync(ulong chainId, PeerRequest request)
    {
        if (!IsReady) return new PeerResponse(FetchOutcome.NotAsked);
        if (request.IsForBlocks && !PeerStatus.Serves(findLink(), chainId)) return new PeerResponse(FetchOutcome.NotAsked);

        // A sync target has few attempts, and would rarely find a free slot beside waiting requests.
        if (request is GetAncestorsRequest && Policy.Execution is not null) return await Queue.SendAsync(chainId, request);
        if (request.IsForBlocks)
        {
            bool isGranted = AdmitBlocks(1, new($"{chainId}/served", 0)).Granted == 1;
            return isGranted ? await sender.SendAsync(peer, chainId, request, epoch.Value) : new(FetchOutcome.NotAsked);
        }

        if (request.Range is { } range) return await SendAuxiliaryAsync(chainId, request, range);
        return Policy.Execution is null
            ? await sender.SendAsync(peer, chainId, request, epoch.Value)
            : await Queue.SendAsync(chainId, request);
    }

    /// <summary>Applies what the link has sent to the limits, and sends the waiting requests that they now allow.</summary>
    public void Continue()
    {
        Settle();
        Queue.Continue();
    }

    int IQueueSource.BatchMaxOf(int responseBytes) =>
        Math.Min(Policy.Execution!.BatchMaxOf(responseBytes), links.FindMeter(peer)?.BatchMax ?? int.MaxValue);

    RequestGrant IQueueSource.Admit(PeerRequester requester, int wanted, int responseBytes) => IsReady
        ? Policy.AdmitCalls(requester, wanted, responseBytes, Settle(), clock(), Wall)
        : new RequestGrant(0, NotConnected.RetryAfter, NotConnected.Reason);

    async Task<PeerResponse> IQueueSource.SendAsync(ulong chainId, PeerRequest request, int calls, int responseBytes)
    {
        double slots = calls * CallWindow.SlotsOf(responseBytes);
        int tipCalls = request.EffectivePriority == RangePriority.Tip ? calls : 0;
        if (request.IsForBlocks) Policy.OnBlocksRequested(calls, clock());
        _calls += calls;
        _tipCalls += tipCalls;
        _slots += slots;
        try
        {
            PeerResponse response = await sender.SendAsync(peer, chainId, request, epoch.Value);
            if (!request.IsForBlocks) Policy.OnCallsEnded(response.Outcome, slots, response.Elapsed, tipCalls == 1, clock());
            return response;
        }
        finally
        {
            _calls -= calls;
            _tipCalls -= tipCalls;
            _slots = _calls == 0 ? 0 : _slots - slots;
            Settle();
        }
    }

    private async Task<PeerResponse> SendAuxiliaryAsync(ulong chainId, PeerRequest request, RangeKey range)
    {
        TimeSpan retryAfter = Policy.AdmitAuxiliary(NameOf(range), _otherRequestsInFlight, clock(), Wall);
        if (retryAfter > TimeSpan.Zero) return new PeerResponse(FetchOutcome.NotAsked, RetryAfter: retryAfter);
        _otherRequestsInFlight++;
        try
        {
            return await sender.SendAsync(peer, chainId, request, epoch.Value);
        }
        finally
        {
            _otherRequestsInFlight--;
        }
    }

    /// <summary>The waiting requests go first, so that they get their share of what has become free.</summary>
    private RequestGrant AdmitBlocks(int count, PeerRequester requester)
    {
        Queue.Continue();
        return Policy.Admit(count, clock(), Wall, Settle(), requester);
    }

    /// <returns>The calls in flight.</returns>
    private SourceLoad Settle()
    {
        SourceLoad load = new(links.CountOpen(peer), _calls, _slots, _tipCalls);
        if (Policy.Execution is { } limits && links.FindMeter(peer) is { } meter)
        {
            limits.Settle(meter.Take(), load, clock());
            meter.Limit = limits.Limit;
        }

        return load;
    }

    /// <summary>Returns the name that identifies a range in the policy.</summary>
    private static string NameOf(in RangeKey range) => $"{range.ChainId}/{range.RangeId}";
}
