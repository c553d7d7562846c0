using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Gateway.Following;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Listing;
using OpSync.Gateway.Streaming.Members;
using OpSync.Gateway.Streaming.Receipts;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Streaming;

/// <summary>Sends the steps of a <see cref="StreamCursor"/> as an HTTP response of records.</summary>
internal sealed class ChainStream(
    BlockPages pages, LocalStreamDirectory streams, PayloadSource payloads, ChainFollowers followers, IGrainFactory grains,
    StreamResources resources, Outages outages, IHostApplicationLifetime lifetime, TimeProvider time, ILogger<ChainStream> log)
{
    /// <summary>Interval for checking whether a progress record is due.</summary>
    private static readonly TimeSpan TickPeriod = TimeSpan.FromSeconds(2);

    /// <summary>Time without a record after which a progress record is sent. Callers may rely on one within 15 s.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(10);

    /// <summary>A step or a wait normally ends within a second. After this time, the last wait's reason is outdated.</summary>
    private static readonly TimeSpan ReasonLifetime = TimeSpan.FromSeconds(3);

    /// <param name="hasTags">True to begin with a progress record, which has the heights of the tags.</param>
    public async Task<IResult> RunAsync(
        HttpContext context, GatewayChain chain, ChainStreamQuery query, BlockFormat format, bool hasTags)
    {
        Caller caller = Caller.Of(context);
        if (streams.Slots.TryEnter(caller) is { } refusal) return Problem.Of(refusal.Status, "too-many-streams", refusal.Text);
        using OpenStream stream = streams.Add(caller, chain, query.From, query.To, isDownload: false, context.Abort);
        using CancellationTokenSource stop =
            CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, lifetime.ApplicationStopping, stream.Ended);
        ChainFollower follower = followers.Of(query.ChainId);
        ChunkFetcher fetcher = new(query, stream.Id, follower, grains, time);
        ReceiptMemory memory = new(resources.ReceiptBudget, resources.LargeLists, caller);
        using ReceiptFetcher? receipts =
            query.Includes.NeedsReceipts ? new ReceiptFetcher(query, chain.Spec, memory, follower, grains, time) : null;
        StreamCursor cursor = new(query, fetcher, follower, payloads, grains, time, receipts);
        RecordWriter records = new(context, chain, format, resources.Senders, time);

        // Not awaited, because its last call may wait for a lost silo, and the response must end before that.
        KeepLeaseAsync(fetcher, stop.Token).Ignore();
        try
        {
            if (hasTags) await records.SendProgressAsync(query.From, query.To, query.Head, waitsFor: null);
            await new Session(context, stream, pages, cursor, records, query, chain, resources, time, stop.Token).RunAsync();
        }
        catch (Exception e) when (stream.IsEnded && !context.RequestAborted.IsCancellationRequested && IsInterruption(e))
        {
            // This precedes the other errors, after which the caller would resume.
            await records.SendErrorAsync(StreamProblems.Ended);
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
                StreamProblems.Unavailable(outages.Explain(e) ?? "The service did not respond in time. Resume the stream."));
        }
        finally
        {
            await stop.CancelAsync();
        }

        return TypedResults.Empty;
    }

    private static bool IsInterruption(Exception e) =>
        e is OperationCanceledException or BlockPages.BudgetTimeoutException || TransientErrors.IsTransient(e);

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
        HttpContext context, OpenStream stream, BlockPages pages, StreamCursor cursor, RecordWriter records,
        ChainStreamQuery query, GatewayChain chain, StreamResources resources, TimeProvider time, CancellationToken stop)
    {
        private PageSize _size = PageSize.Smallest;
        private StreamStep? _step;
        private ulong _next;
        private BlockId? _lastWritten;   // of the current page
        private BlockRecordEncoder? _encoder;   // of a block that was only begun
        private StreamHeads? _sentHeads;
        private Task _tick = Task.CompletedTask;
        private Task _stallCheck = Task.CompletedTask;

        public async Task RunAsync()
        {
            while (true)
            {
                _next = cursor.Next;
                _lastWritten = null;
                Task<(bool HasBlocks, PageSize Next)> sending = pages.SendAsync(
                    stream, context.Response.BodyWriter, _size, StepAsync, Write, context.RequestAborted,
                    reserving => AwaitWithProgressAsync(reserving, StreamDelays.Memory),
                    query.Includes.HasMembers ? WriteRestAsync : null,
                    BlockRecordEncoder.NeedsSenders(query.Includes) ? PrefetchSenders : null);
                await ReleaseChunksIfStalledAsync(sending);
                _size = (await sending).Next;
                if (_lastWritten is { } last && last.Number + 1 < cursor.Next) cursor.ContinueAfter(last);
                if (_step is StreamStep.Reorg reorg)
                {
                    stream.OnReorg(reorg.Ancestor.Number);
                    await records.SendReorgAsync(reorg.Ancestor);
                }

                if (_sentHeads is not null && _step is not StreamStep.Fail) await UpdateHeadsAsync();
                switch (_step)
                {
                    case StreamStep.Wait:
                        // The first record also shows the caller that its request was accepted.
                        if (!records.HasStarted) await SendProgressAsync(null);
                        await AwaitWithProgressAsync(cursor.WaitAsync(), StreamDelays.Response);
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

        private async Task UpdateHeadsAsync()
        {
            _next = cursor.Next;
            Task<StreamHeads> finding = cursor.FindHeadsAsync();
            await AwaitWithProgressAsync(finding, StreamDelays.Response);
            await SendHeadsAsync(await finding);
        }

        private async Task SendHeadsAsync(StreamHeads heads)
        {
            if (heads == _sentHeads) return;
            _sentHeads = heads;
            await records.SendHeadsAsync(heads);
        }

        /// <summary>Chunks count against the caller's limit, so a stalled stream would keep its others from fetching.</summary>
        private async Task ReleaseChunksIfStalledAsync(Task sending)
        {
            while (!sending.IsCompleted && !stop.IsCancellationRequested)
            {
                // The step is over by then, so nothing else uses the cursor.
                if (stream.HasStalledFor(BlockPages.StallTime))
                {
                    await cursor.ReleaseAsync();
                    return;
                }

                if (_stallCheck.IsCompleted) _stallCheck = Task.Delay(TickPeriod, time, stop);
                await Task.WhenAny(sending, _stallCheck);
            }
        }

        private async Task<ServedPage> StepAsync(PageSize size)
        {
            stop.ThrowIfCancellationRequested();
            Task<StreamStep> stepping = cursor.StepAsync(size, stop);
            await AwaitWithProgressAsync(stepping, StreamDelays.Response);
            StreamStep step = await stepping;
            stream.OnStep((step as StreamStep.Wait)?.Reason);
            _step = step is StreamStep.Send ? null : step;   // the blocks must not outlive their reservation

            // The first heads record waits for the first step, whose failure is then still an HTTP status.
            if (query.Includes.HasHeads && _sentHeads is null && step is not StreamStep.Fail)
                await SendHeadsAsync(StreamHeads.None);
            return step is StreamStep.Send send ? new ServedPage(send.Blocks, send.Buffers) : ServedPage.Empty;
        }

        private bool Write(ServedBlock block)
        {
            if (query.Includes.HasMembers) _encoder = records.BeginBlock(block, query.Includes);
            else records.WriteBlock(block);
            _lastWritten = block.Block;
            return true;
        }

        private void PrefetchSenders(ReadOnlySpan<ServedBlock> next) =>
            resources.SenderPrefetcher.PrefetchAsync(chain.Spec, next).Ignore();

        private Task WriteRestAsync()
        {
            BlockRecordEncoder encoder = _encoder!;
            _encoder = null;   // its receipts must not outlive their reservation
            return records.CompleteBlockAsync(encoder, resources.Threads, stream);
        }

        /// <summary>Sends progress records while a task runs, because a read can take 30 s.</summary>
        /// <param name="slowReason">What the stream waits for if the task is slow.</param>
        private async Task AwaitWithProgressAsync(Task task, string slowReason)
        {
            long started = time.GetTimestamp();
            task.Ignore();
            while (!task.IsCompleted)
            {
                bool isSlow = time.GetElapsedTime(started) >= ReasonLifetime;
                if (records.Silence >= SilenceMax) await SendProgressAsync(isSlow ? slowReason : null);
                if (_tick.IsCompleted) _tick = Task.Delay(TickPeriod, time, stop);
                await Task.WhenAny(task, _tick);
                stop.ThrowIfCancellationRequested();
            }

            await task;
        }

        private ValueTask SendProgressAsync(string? reason) =>
            records.SendProgressAsync(_next, query.To, query.Head, reason ?? (_step as StreamStep.Wait)?.Reason);
    }
}
