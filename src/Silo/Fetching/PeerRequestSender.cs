using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Contracts.Fetching;
using OpSync.Libp2p.Transport;
using OpSync.Silo.Chains;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Fetching;

/// <summary>Asks sources: takes bytes from the budget, asks under a deadline, and reports how it ended.</summary>
/// <remarks>
/// <code>
/// PeerGrain ──► PeerLinks ──► Asker ──► SourceLink ──┬─ PeerLink       libp2p
///     ▲                         │                    ├─ EndpointLink   JSON-RPC
///     │                         ▼                    └─ ...            a further transport
///     └── score, rate ◄── FetchReports
/// </code>
/// A range asks for many blocks at a time, and gets each one as soon as it is here: see <see cref="SpanFetch"/>. Everything else
/// is a <see cref="PeerRequest"/>, whose answer is read as a whole. CONTRIBUTING.md says how a question or a transport is added.
/// </remarks>
internal sealed class PeerRequestSender(
    ChainRegistry chains, IByteBudget budget, Verifier verifier, FetchReporter reports, IOptions<PeerLinkOptions> options,
    TimeProvider time, ILogger<PeerRequestSender> log)
{
    private readonly ConcurrentDictionary<(PeerKey, RangeKey, ulong RequestId), (SpanFetch Span, int Index)> _requests = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly PendingWorkCounter _running = new();

    /// <summary>Requests for blocks that have not ended.</summary>
    public int Open => _requests.Count;

    /// <summary>Asks a question. Throws nothing for what the source or the network does.</summary>
    public async Task<PeerResponse> AskAsync(IFetchSource source, ulong chainId, PeerRequest request)
    {
        ReadReservation reservation = new(budget, urgent: false, priority: 0, options.Value, time);
        using Deadline deadline = new(
            request.TimeLimit, time, request.Range is { } range ? source.TokenOf(range) : CancellationToken.None);
        long started = time.GetTimestamp();
        PeerResponse response = new(FetchOutcome.OurFault);
        try
        {
            await reservation.ExtendAsync(request.SizeExpected, deadline.Token).ConfigureAwait(false);
            response = await source.QueryAsync(chains.Get(chainId).Spec, request, reservation, deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // What follows says why.
        }
        catch (Exception e)
        {
            Log.BlockHandlingFailed(log, e);
        }
        finally
        {
            reservation.Lease.Dispose();
        }

        if (response.Outcome == FetchOutcome.OurFault)
        {
            response = deadline.HasPassed && !reservation.GaveUp
                ? new PeerResponse(FetchOutcome.Timeout, Problem: "it did not answer in time")
                : new PeerResponse(FetchOutcome.OurFault, Problem: "reading its answer failed");
        }

        response = response with { Elapsed = time.GetElapsedTime(started) - reservation.Waited };
        if (request.MustReport(response.Outcome)) reports.ReportEnded(source.Key, chainId, request, response);
        return response;
    }

    /// <summary>Starts the requests for one height, or for several consecutive ones, as one exchange.</summary>
    /// <param name="source">The peer to ask. Its count of open requests already includes these.</param>
    /// <param name="items">One height, or several that ascend without gaps. If there are several, none of them is urgent.</param>
    /// <param name="timeout">How long an answer may take.</param>
    public void Start(IFetchSource source, RangeKey range, BlockRequest[] items, ReplyTimeout timeout, CancellationToken token)
    {
        _running.Begin();
        SpanFetch span = new(
            budget, verifier, reports, options.Value, time, log, source, range, items, timeout,
            CancellationTokenSource.CreateLinkedTokenSource(token));
        for (int i = 0; i < items.Length; i++) _requests[(source.Key, range, items[i].RequestId)] = (span, i);
        DetachedWork.Run(async () =>
        {
            List<BlockRequest> remaining = await span.RunAsync(_stopping.Token).ConfigureAwait(false);
            foreach (BlockRequest item in items) _requests.TryRemove((source.Key, range, item.RequestId), out _);
            foreach (BlockRequest item in remaining) Start(source, range, [item], timeout, token);
            _running.End();
        });
    }

    /// <summary>Ends single requests. Ignores those that are unknown or have ended.</summary>
    public void Cancel(PeerKey peer, RangeKey range, IReadOnlyList<ulong> requestIds)
    {
        foreach (ulong id in requestIds)
        {
            if (_requests.TryRemove((peer, range, id), out (SpanFetch Span, int Index) request))
                request.Span.Cancel(request.Index);
        }
    }

    /// <summary>Waits until all requests have ended; the caller has cancelled their tokens. Blocks that are still read meanwhile
    /// are not verified any more.</summary>
    public Task StopAsync()
    {
        _stopping.Cancel();
        return _running.CloseAsync();
    }
}
