using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Grains;
using OpSync.Silo.Chains;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Fetching;

/// <summary>
/// Sends requests to data sources: reserves bytes from the memory budget, applies a deadline, and reports the outcome. Requests
/// that a source keeps failing are backed off: see <see cref="SourceFailureMonitor"/>.
/// </summary>
/// <remarks>
/// <code>
/// PeerGrain ──► PeerLinks ──► sender ──► SourceLink ──┬─ PeerLink       libp2p
///     ▲                         │                     ├─ EndpointLink   JSON-RPC
///     │                         ▼                     └─ ...            other transports
///     └── score, rate ◄── outcome reports
/// </code>
/// A range requests many blocks at a time and receives each as soon as it arrives: see <see cref="SpanFetch"/>. Everything else
/// is a <see cref="PeerRequest"/>, whose response is read in full. CONTRIBUTING.md explains how to add a request type or a
/// transport.
/// </remarks>
internal sealed class PeerRequestSender(
    ChainRegistry chains, IByteBudget budget, Verifier verifier, FetchReporter reports, IOptions<PeerLinkOptions> options,
    TimeProvider time, ILogger<PeerRequestSender> log)
{
    private readonly ConcurrentDictionary<(PeerKey, RangeKey, ulong RequestId), (SpanFetch Span, int Index)> _requests = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly PendingWorkCounter _running = new();

    /// <summary>Number of in-flight block requests.</summary>
    public int Open => _requests.Count;

    /// <summary>Sends a request. Does not throw on source or network failures.</summary>
    public async Task<PeerResponse> QueryAsync(IFetchSource source, ulong chainId, PeerRequest request)
    {
        if (FindBackoff(source.Failures, chainId, request) is { } skipped) return skipped;
        GetReceiptsRequest? receipts = request as GetReceiptsRequest;
        ReadReservation reservation = new(budget, urgent: false, request.EffectivePriority, options.Value, time);
        using Deadline deadline = new(
            request.TimeLimit, time, request.Range is { } range ? source.TokenOf(range) : CancellationToken.None);
        long started = time.GetTimestamp();
        PeerResponse response = new(FetchOutcome.OurFault);
        try
        {
            await reservation.BeginAsync(request.SizeExpected, receipts?.BytesExpected ?? 0, deadline.Token)
                .ConfigureAwait(false);
            response = await source.QueryAsync(chains.Get(chainId).Spec, request, reservation, deadline.Token)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The code below determines the outcome.
        }
        catch (Exception e)
        {
            SharedLog.BlockHandlingFailed(log, e);
        }
        finally
        {
            reservation.Lease.Dispose();
        }

        if (response.Outcome == FetchOutcome.OurFault)
        {
            // The source is not to blame if waiting for memory has taken much of its time.
            response = deadline.HasPassed && !reservation.GaveUp && reservation.Waited < request.TimeLimit / 4
                ? new PeerResponse(FetchOutcome.Timeout, Problem: "the request timed out")
                : new PeerResponse(FetchOutcome.OurFault, Problem: "reading the response failed");
        }

        response = response with { Elapsed = time.GetElapsedTime(started) - reservation.Waited, Bytes = reservation.Used };
        if (receipts is not null) RecordReceipts(source.Failures, chainId, request.Height, response);
        if (request.MustReport(response.Outcome)) reports.ReportEnded(source.Key, chainId, request, response);
        return response;
    }

    /// <summary>Returns the response to a request that is backed off; null if it may be sent.</summary>
    /// <remarks>Other requests carry a caller's parameters or a hash, so their failure says little about the source.</remarks>
    private static PeerResponse? FindBackoff(SourceFailureMonitor? failures, ulong chainId, PeerRequest request)
    {
        if (request is GetHeadersRequest && failures?.IsBackedOff(chainId, request.Height) == true)
            return new PeerResponse(FetchOutcome.NotAsked);

        // The request that confirms a denial follows a probe, so a backoff would always reject it.
        if (request is not GetReceiptsRequest { ChecksHead: false }) return null;
        return failures?.Admit(chainId, FetchedData.Receipts, request.Height) is var (error, retryAfter)
            ? FetchOutcomes.BackedOff(error, retryAfter)
            : null;
    }

    /// <summary>A response with a value shows that the source works, whatever its outcome.</summary>
    private static void RecordReceipts(SourceFailureMonitor? failures, ulong chainId, ulong number, PeerResponse response)
    {
        if (response.Value is null) failures?.Record(chainId, FetchedData.Receipts, number, response.Outcome, response.Error);
        else failures?.Record(chainId, FetchedData.Receipts, number, FetchOutcome.Good);
    }

    /// <summary>Starts the requests for one height, or for several consecutive heights, as one exchange.</summary>
    /// <param name="source">The data source. Its in-flight count already includes these requests.</param>
    /// <param name="items">One height, or several in ascending order without gaps. If there are several, none is urgent.</param>
    /// <param name="timeout">The response timeout.</param>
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

    /// <summary>Cancels individual requests. Ignores unknown or completed ones.</summary>
    public void Cancel(PeerKey peer, RangeKey range, IReadOnlyList<ulong> requestIds)
    {
        foreach (ulong id in requestIds)
        {
            if (_requests.TryRemove((peer, range, id), out (SpanFetch Span, int Index) request))
                request.Span.Cancel(request.Index);
        }
    }

    /// <summary>
    /// Waits for all requests to complete; the caller has already canceled their tokens. Blocks read in the meantime are not
    /// verified.
    /// </summary>
    public Task StopAsync()
    {
        _stopping.Cancel();
        return _running.CloseAsync();
    }
}
