using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>Answers the requests of one client, one after the other. While one answer is sent, the blocks of the next are
/// read.</summary>
internal sealed class ResponseQueue(
    RlpxConnection connection, int firstId, EthServer server, ResponseMemoryBudget budget, ILogger logger)
{
    private const int RequestsMax = 32;

    private readonly Channel<EthRequest> _requests =
        Channel.CreateBounded<EthRequest>(new BoundedChannelOptions(RequestsMax) { SingleReader = true, SingleWriter = true });

    /// <summary>Adds a request. When the queue is full, this waits until the client has taken some answers.</summary>
    public ValueTask AddAsync(EthRequest request) => _requests.Writer.WriteAsync(request);

    /// <summary>Answers until the connection has ended.</summary>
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
            // Nobody waits for the rest.
        }

        await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Makes an answer, and sends it after the one before.</summary>
    /// <returns>Completes once it is sent.</returns>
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
            // The blocks cannot be read. To leave the request open would cost more than to hang up.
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
