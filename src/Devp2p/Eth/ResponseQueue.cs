using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>
/// Serves one client's requests in order. Reads the blocks for the next response while the previous one is being sent.
/// Every wait ends with the connection.
/// </summary>
internal sealed class ResponseQueue(
    RlpxConnection connection, int firstId, EthServer server, ResponseMemoryBudget budget, ILogger logger, TimeProvider time)
{
    private const int RequestsMax = 32;

    /// <summary>
    /// Timeout for a place in a full queue. The connection is not read during that wait, so a remote close would go unnoticed.
    /// Longer than the write timeout, which detects a client that does not read.
    /// </summary>
    private static readonly TimeSpan FullTimeout = TimeSpan.FromSeconds(30);

    private readonly Channel<EthRequest> _requests =
        Channel.CreateBounded<EthRequest>(new BoundedChannelOptions(RequestsMax) { SingleReader = true, SingleWriter = true });

    /// <summary>
    /// Enqueues a request. If the queue is full, waits until the client has read some responses. Drops the request if the
    /// connection ends first.
    /// </summary>
    public async ValueTask AddAsync(EthRequest request)
    {
        if (_requests.Writer.TryWrite(request)) return;
        using Deadline deadline = new(FullTimeout, time, connection.Ended);
        try
        {
            await _requests.Writer.WriteAsync(request, deadline.Token);
        }
        catch (OperationCanceledException)
        {
            // The block store is not responding, or the connection has ended already.
            connection.Close(EndCause.Closed, DisconnectReason.TooManyPeers);
        }
    }

    /// <summary>Serves requests until the connection ends.</summary>
    public async Task RunAsync()
    {
        CancellationToken ended = connection.Ended;
        Task sending = Task.CompletedTask;
        try
        {
            await foreach (EthRequest request in _requests.Reader.ReadAllAsync(ended))
            {
                // A store cannot cancel a read that has started. An abandoned response releases its buffer when the read ends.
                if (connection.End is null) sending = await RespondAsync(request, sending, ended).WaitAsync(ended);
            }
        }
        catch (OperationCanceledException)
        {
            // The connection has ended; drop the remaining requests.
        }

        await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Builds a response and sends it after the previous one.</summary>
    /// <returns>A task that completes when the response is sent.</returns>
    private async Task<Task> RespondAsync(EthRequest request, Task before, CancellationToken ended)
    {
        int share = request.ResponseType == EthMessageId.BlockBodies ? budget.Take() : 0;
        EthResponseBuilder response = request.BeginResponse(share);
        bool isSent = false;
        try
        {
            if (!await server.TryServeAsync(request, response, ended))
            {
                connection.Close(EndCause.AskedTooFarBack, DisconnectReason.TooManyPeers);
                return before;
            }

            await before;
            isSent = true;
            return Task.Run(() => SendAsync(request, response, share, ended), CancellationToken.None);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // The blocks cannot be read. Disconnecting costs less than letting the request time out.
            if (!ended.IsCancellationRequested) Log.ServingFailed(logger, e);
            connection.Close(EndCause.Closed, DisconnectReason.TooManyPeers);
            return before;
        }
        finally
        {
            if (!isSent) Release(response, share);
        }
    }

    private async Task SendAsync(EthRequest request, EthResponseBuilder response, int share, CancellationToken ended)
    {
        try
        {
            await connection.SendAsync(firstId + (int)request.ResponseType, response.Finish(request.Id), ended, response);
            Metrics.Responded(request.ResponseType);
        }
        finally
        {
            Release(response, share);
        }
    }

    private void Release(EthResponseBuilder response, int share)
    {
        response.Dispose();
        budget.Return(share);
    }
}
