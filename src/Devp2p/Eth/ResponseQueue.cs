using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>
/// Serves one client's requests in order. Reads the blocks for the next response while the previous one is being sent.
/// </summary>
internal sealed class ResponseQueue(
    RlpxConnection connection, int firstId, EthServer server, ResponseMemoryBudget budget, ILogger logger)
{
    private const int RequestsMax = 32;

    private readonly Channel<EthRequest> _requests =
        Channel.CreateBounded<EthRequest>(new BoundedChannelOptions(RequestsMax) { SingleReader = true, SingleWriter = true });

    /// <summary>Enqueues a request. If the queue is full, waits until the client has read some responses.</summary>
    public ValueTask AddAsync(EthRequest request) => _requests.Writer.WriteAsync(request);

    /// <summary>Serves requests until the connection ends.</summary>
    public async Task RunAsync(CancellationToken ended)
    {
        Task sending = Task.CompletedTask;
        try
        {
            await foreach (EthRequest request in _requests.Reader.ReadAllAsync(ended))
            {
                if (connection.End is null) sending = await RespondAsync(request, sending, ended);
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
            Log.ServingFailed(logger, e);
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
