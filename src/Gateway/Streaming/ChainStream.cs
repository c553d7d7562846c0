using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Streaming;

/// <summary>Sends the steps of a <see cref="ChainFollower"/> as an HTTP response of records.</summary>
internal sealed class ChainStream(
    BlockPages pages, IGrainFactory grains, Outages outages, IHostApplicationLifetime lifetime, TimeProvider time,
    ILogger<ChainStream> log)
{
    /// <summary>Interval for checking whether a progress record is due.</summary>
    private static readonly TimeSpan TickPeriod = TimeSpan.FromSeconds(2);

    /// <summary>Time without a record after which a progress record is sent. Callers may rely on one within 15 s.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(10);

    /// <param name="hasTags">True to begin with a progress record, which has the heights of the tags.</param>
    public async Task<IResult> RunAsync(
        HttpContext context, GatewayChain chain, ChainStreamQuery query, BlockFormat format, bool hasTags)
    {
        Caller caller = Caller.Of(context);
        if (pages.Slots.TryEnter(caller) is { } refusal) return Problem.Of(refusal.Status, "too-many-streams", refusal.Text);
        using CancellationTokenSource stop =
            CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, lifetime.ApplicationStopping);
        ChunkFetcher fetcher = new(query, Guid.NewGuid().ToString("N"), grains, time);
        ChainFollower follower = new(query, fetcher, grains, time);
        RecordWriter records = new(context, chain, format, time);

        // Not awaited, because its last call may wait for a lost silo, and the response must end before that.
        KeepLeaseAsync(fetcher, stop.Token).Ignore();
        try
        {
            if (hasTags) await records.SendProgressAsync(query.From, query.To, waitsFor: null);
            await new Session(context, pages, follower, records, query.To, time, stop.Token).RunAsync();
        }
        catch (BlockPages.BudgetTimeoutException)
        {
            await records.SendErrorAsync(StreamProblems.Busy);
        }
        catch (OperationCanceledException) when (lifetime.ApplicationStopping.IsCancellationRequested)
        {
            await records.SendErrorAsync(StreamProblems.Stopping);
        }
        catch (Exception e) when (records.HasStarted && TransientErrors.IsTransient(e))
        {
            if (e is not OutageException) Log.Unavailable(log, context.Request.Path, e);
            await records.SendErrorAsync(
                StreamProblems.Unavailable(outages.Current?.Text ?? "The service did not respond in time. Resume the stream."));
        }
        finally
        {
            pages.Slots.Leave(caller);
            await stop.CancelAsync();
        }

        return TypedResults.Empty;
    }

    /// <summary>Runs beside the response, so that a slow caller keeps its chunks.</summary>
    private async Task KeepLeaseAsync(ChunkFetcher fetcher, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await fetcher.RenewAsync();
            await Task.Delay(ChunkFetcher.RenewalInterval, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await fetcher.CloseAsync();
    }

    /// <param name="stop">Ends waits, but no write, so that the error record follows a complete one.</param>
    private sealed class Session(
        HttpContext context, BlockPages pages, ChainFollower follower, RecordWriter records, ulong? to, TimeProvider time,
        CancellationToken stop)
    {
        private StreamStep? _step;
        private ulong _next;
        private Task _tick = Task.CompletedTask;

        public async Task RunAsync()
        {
            while (true)
            {
                _next = follower.Next;
                await pages.SendAsync(
                    Caller.Of(context), context.Response.BodyWriter, StepAsync, Write, context.RequestAborted,
                    AwaitWithProgressAsync);
                switch (_step)
                {
                    case StreamStep.Reorg reorg:
                        await records.SendReorgAsync(reorg.Ancestor);
                        break;
                    case StreamStep.Wait:
                        // The first record also shows the caller that its request was accepted.
                        if (!records.HasStarted) await SendProgressAsync();
                        await AwaitWithProgressAsync(follower.WaitAsync());
                        break;
                    case StreamStep.End end:
                        await records.SendEndAsync(end.Last);
                        return;
                    case StreamStep.Fail failure:
                        await records.SendErrorAsync(failure);
                        return;
                }
            }
        }

        private async Task<StoredPayload[]> StepAsync()
        {
            stop.ThrowIfCancellationRequested();
            Task<StreamStep> stepping = follower.StepAsync();
            await AwaitWithProgressAsync(stepping);
            _step = await stepping;
            return _step is StreamStep.Send send ? send.Blocks : [];
        }

        private bool Write(StoredPayload block)
        {
            records.WriteBlock(block);
            return true;
        }

        /// <summary>Sends progress records while a task runs, because a grain call can take 30 s.</summary>
        private async Task AwaitWithProgressAsync(Task task)
        {
            task.Ignore();
            while (!task.IsCompleted)
            {
                if (records.Silence >= SilenceMax) await SendProgressAsync();
                if (_tick.IsCompleted) _tick = Task.Delay(TickPeriod, time, stop);
                await Task.WhenAny(task, _tick);
                stop.ThrowIfCancellationRequested();
            }

            await task;
        }

        private ValueTask SendProgressAsync() => records.SendProgressAsync(_next, to, (_step as StreamStep.Wait)?.Reason);
    }
}
