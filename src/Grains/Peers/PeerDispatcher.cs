using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Grains.Documents;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Grains.Peers;

/// <summary>Sends the requests that a connected peer's policy grants. After a refusal, the caller tries another source.</summary>
/// <remarks>The link of a banned peer is never connected.</remarks>
internal sealed class PeerDispatcher(PeerKey peer, IPeerLinks links, IPeerRequestSender sender, FencingEpoch epoch)
{
    public static readonly FetchBatchResult NotConnected = new(0, TimeSpan.FromMilliseconds(500), RefusalReason.NotConnected);

    private int _otherRequestsInFlight;   // in-flight range requests that are not for blocks

    public RecentWork Work { get; } = new();

    public static PeerRequester RequesterOf(FetchBatch fetch) =>
        new(NameOf(fetch.Range), fetch.Priority, fetch.Caller) { IsUnproductive = fetch.IsUnproductive };

    /// <summary>Passes the granted part of a range's block requests to the link, which delivers the responses.</summary>
    public FetchBatchResult Fetch(FetchBatch fetch, LinkState link, PeerPolicy policy, TimeSpan now)
    {
        bool ready = link.Connected && PeerStatus.Serves(link, fetch.Range.ChainId);
        PeerRequester requester = RequesterOf(fetch);
        RequestGrant grant = Admit(policy, ready ? fetch.Items.Length : 0, requester, now);
        if (!ready && grant.Reason != RefusalReason.Banned)
            return link.Connected ? new(0, PeerStatusPublisher.Interval, RefusalReason.Unsupported) : NotConnected;

        if (grant.Granted > 0)
        {
            BlockRequest[] items = new BlockRequest[grant.Granted];
            for (int i = 0; i < items.Length; i++)
                items[i] = fetch.Items[i] with { Priority = requester.MemoryPriority, Rank = fetch.Rank };

            Work.Add(fetch.Range.ChainId, fetch.Range.RangeId, now);
            links.Fetch(peer, fetch.Range, items, policy.Timeout, epoch.Value);
        }

        return new FetchBatchResult(grant.Granted, grant.RetryAfter, grant.Reason ?? RefusalReason.None);
    }

    /// <summary>Sends any other request, and returns its response.</summary>
    public async Task<PeerResponse> SendAsync(ulong chainId, PeerRequest request, LinkState link, PeerPolicy policy, TimeSpan now)
    {
        // After a freeze, another activation may have taken over. Send nothing until the next tick has checked.
        if (!epoch.IsHeld || !link.Connected) return new PeerResponse(FetchOutcome.NotAsked);
        bool isRefused = request.IsForBlocks
            && (!PeerStatus.Serves(link, chainId) || Admit(policy, 1, new($"{chainId}/served", 0), now).Granted != 1);
        if (isRefused) return new PeerResponse(FetchOutcome.NotAsked);
        if (request.IsForBlocks || request.Range is not { } range)
            return await sender.SendAsync(peer, chainId, request, epoch.Value);
        TimeSpan retryAfter = policy.AdmitAuxiliary(NameOf(range), _otherRequestsInFlight, now, epoch.Time.GetUtcNow());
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

    private RequestGrant Admit(PeerPolicy policy, int count, PeerRequester requester, TimeSpan now) =>
        policy.Admit(count, now, epoch.Time.GetUtcNow(), links.CountOpen(peer), requester);

    /// <summary>Returns the name that identifies a range in the policy.</summary>
    private static string NameOf(in RangeKey range) => $"{range.ChainId}/{range.RangeId}";
}
