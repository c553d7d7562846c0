using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Sync.Fetching;

namespace OpSync.Grains.Fetching;

/// <summary>Sends a request that any of several data sources can serve, failing over from one to the next.</summary>
public sealed class SourceFailoverClient(IGrainFactory grains, TimeProvider time, ILogger<SourceFailoverClient> log)
{
    /// <summary>
    /// Tries the data sources in sequence and yields each response. The caller stops enumerating at the first acceptable one.
    /// </summary>
    /// <param name="sources">The data sources, best first.</param>
    public IAsyncEnumerable<(PeerKey Source, PeerResponse Response)> SendAsync(
        ulong chainId, PeerRequest request, SourceRetryOptions options, IEnumerable<PeerKey> sources,
        CancellationToken cancellationToken = default) =>
        SendAsync(chainId, request, options, _ => Task.FromResult(sources), cancellationToken);

    /// <summary>Tries the data sources in sequence, looking them up again for each retry round.</summary>
    public async IAsyncEnumerable<(PeerKey Source, PeerResponse Response)> SendAsync(
        ulong chainId, PeerRequest request, SourceRetryOptions options, Func<SourceRetryPolicy, Task<IEnumerable<PeerKey>>> find,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        long startedAt = time.GetTimestamp();
        SourceRetryPolicy retryPolicy = new(options);
        while (true)
        {
            foreach (PeerKey source in await find(retryPolicy))
            {
                if (retryPolicy.Next(time.GetElapsedTime(startedAt)) is not { } limit) break;
                PeerResponse response = await SendAsync(chainId, source, request with { TimeLimit = limit }, cancellationToken);
                yield return (source, response);
                retryPolicy.OnFailure(response.Outcome);
            }

            if (retryPolicy.EndRound(time.GetElapsedTime(startedAt)) is not { } delay) yield break;
            await Task.Delay(delay, time, cancellationToken);
        }
    }

    /// <summary>
    /// Sends the request to one data source. A failed call, whatever the cause, is treated like an unreachable data source.
    /// </summary>
    public async Task<PeerResponse> SendAsync(
        ulong chainId, PeerKey source, PeerRequest request, CancellationToken cancellationToken = default)
    {
        try
        {
            return await grains.GetPeer(source.Value).Send(chainId, request).WaitAsync(cancellationToken);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            SharedLog.CallFailed(log, "peer", e);
            return new PeerResponse(FetchOutcome.OurFault);
        }
    }
}
