using System.Text.Json;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Json;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;
using OpSync.Sync.Fetching;

namespace OpSync.Modules.Heads.Polling;

/// <summary>Subscribes to <c>newHeads</c> on one of a chain's WebSocket endpoints, and moves to the next if it fails.</summary>
/// <remarks>An endpoint is not trusted, so its announcements only determine when the trusted sources are polled.</remarks>
/// <param name="endpoints">Returns the endpoints that may be used now; none while no subscription is needed.</param>
internal sealed class NewHeadsSubscription(
    JsonRpcClient client, Func<IEnumerable<SourceEndpoint>> endpoints, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    private volatile TaskCompletionSource<ulong> _next = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long? _announcedAt;

    /// <summary>Completes with the height of the next announced block.</summary>
    public Task<ulong> Next => _next.Task;

    /// <summary>Maintains the subscription until it is canceled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        for (int attempt = 0; !cancellationToken.IsCancellationRequested; attempt++)
        {
            SourceEndpoint[] sockets = [.. endpoints().Where(static e => e.Url.Scheme is "ws" or "wss")];
            if (sockets.Length > 0) await ListenAsync(sockets[attempt % sockets.Length], cancellationToken).ConfigureAwait(false);
            await Task.Delay(RetryDelay, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ListenAsync(SourceEndpoint endpoint, CancellationToken cancellationToken)
    {
        CallProblem? problem =
            await client.SubscribeAsync(endpoint, "newHeads", OnHeader, cancellationToken).ConfigureAwait(false);
        if (problem is not null) Log.SubscriptionFailed(log, endpoint.DisplayAddress, problem.ForLog());

        bool OnHeader(JsonElement header)
        {
            if (header.Member("number").Number() is { } number) Announce(number);
            return endpoints().Any(e => e.Key == endpoint.Key);
        }
    }

    private void Announce(ulong number)
    {
        // A client that is catching up announces hundreds of blocks per second.
        if (_announcedAt is { } last && time.GetElapsedTime(last) < SourcePollSchedule.IntervalMin) return;
        _announcedAt = time.GetTimestamp();
        TaskCompletionSource<ulong> current = _next;
        _next = new TaskCompletionSource<ulong>(TaskCreationOptions.RunContinuationsAsynchronously);
        current.SetResult(number);
    }
}
