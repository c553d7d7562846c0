using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Sync.Fetching;

namespace OpSync.Grains.Fetching;

/// <summary>Asks for something that any of several sources may have.</summary>
public sealed class SourceFailoverClient(IGrainFactory grains, TimeProvider time, ILogger<SourceFailoverClient> log)
{
    /// <summary>Asks one source after the other. Whoever reads the answers stops at the right one.</summary>
    /// <param name="sources">The sources, the best first.</param>
    public IAsyncEnumerable<(PeerKey Source, PeerResponse Answer)> SendAsync(
        ulong chainId, PeerRequest request, SourceRetryOptions options, IEnumerable<PeerKey> sources,
        CancellationToken cancellationToken = default) =>
        SendAsync(chainId, request, options, _ => Task.FromResult(sources), cancellationToken);

    /// <summary>The same with sources that are looked up for each round.</summary>
    public async IAsyncEnumerable<(PeerKey Source, PeerResponse Answer)> SendAsync(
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

    /// <summary>Asks one source. A call that fails, whatever the reason, is as good as a source that cannot be reached.</summary>
    public async Task<PeerResponse> SendAsync(
        ulong chainId, PeerKey source, PeerRequest request, CancellationToken cancellationToken = default)
    {
        try
        {
            return await grains.GetPeer(source.Value).Send(chainId, request).WaitAsync(cancellationToken);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            Log.CallFailed(log, "peer", e);
            return new PeerResponse(FetchOutcome.OurFault);
        }
    }
}
