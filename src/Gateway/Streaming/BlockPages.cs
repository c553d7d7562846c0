using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Options;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Listing;
using OpSync.Gateway.Streaming.Members;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Streaming;

/// <summary>
/// Sends the blocks of streams and downloads, page by page. The next page is read only after the previous one is consumed, so a
/// slow caller holds one page and no database connection.
/// </summary>
/// <remarks>
/// A stream whose read or whose caller is slow releases its reservation when another stream waits for memory, so it delays only
/// itself. It then sends only a part of its page, and must read the rest again.
/// </remarks>
internal sealed class BlockPages(
    IOptionsMonitor<GatewaySettings> settings, CallerBudget budget, CallerMetrics metrics, TimeProvider time)
{
    /// <summary>How long a stream may keep memory that another one waits for, and the interval for checking that.</summary>
    public static readonly TimeSpan HoldTime = TimeSpan.FromMilliseconds(250);

    /// <summary>Time that a caller may need for one block before its stream releases its chunks and its receipts.</summary>
    public static readonly TimeSpan StallTime = TimeSpan.FromSeconds(4);

    private readonly StalledReaders _stalled = new(() => settings.CurrentValue.Limits.BlockBytesMax, time);

    /// <summary>Reserves memory for a page, reads it, and sends at least its first block.</summary>
    /// <param name="wanted">The size that the previous page has returned.</param>
    /// <param name="write">Writes one block to <paramref name="target"/>, or returns false to omit the rest of the page.</param>
    /// <param name="whileReserving">Awaits a reservation that is not granted immediately, and may send records meanwhile.</param>
    /// <param name="writeRest">
    /// Completes and flushes a block that <paramref name="write"/> has only begun; null if it writes whole blocks. It may outlive
    /// the page, so it must not read the stored payload.
    /// </param>
    /// <param name="prepare">Called before each block with the blocks after it, which it must not keep.</param>
    /// <returns>Whether any block was available, and the size for the next page.</returns>
    /// <exception cref="BudgetTimeoutException">No memory became available within the request timeout.</exception>
    public async Task<(bool HasBlocks, PageSize Next)> SendAsync(
        OpenStream stream, PipeWriter target, PageSize wanted, Func<PageSize, Task<ServedPage>> read,
        Func<ServedBlock, bool> write, CancellationToken cancellationToken, Func<Task, Task>? whileReserving = null,
        Func<Task>? writeRest = null, Action<ReadOnlySpan<ServedBlock>>? prepare = null)
    {
        Transfer transfer = new(stream, target, write, writeRest, prepare, whileReserving, cancellationToken);
        (bool hasBlocks, PageSize next, StalledReaders.Reader? stalled) =
            await SendPageAsync(transfer, wanted.Within(budget.SpareOf(stream.Caller)), read);
        if (stalled is not null) await AwaitReaderAsync(stream, stalled);
        return (hasBlocks, next);
    }

    /// <exception cref="OperationCanceledException">The caller has disconnected. The token may be canceled later.</exception>
    public static async ValueTask FlushAsync(PipeWriter target, CancellationToken cancellationToken)
    {
        FlushResult flushed = await target.FlushAsync(cancellationToken);
        if (flushed.IsCompleted || flushed.IsCanceled) throw new ConnectionAbortedException("The caller has disconnected.");
    }

    /// <summary>Holds the page and its reservation, and returns without them if the caller has stalled.</summary>
    private async Task<(bool HasBlocks, PageSize Next, StalledReaders.Reader? Stalled)> SendPageAsync(
        Transfer transfer, PageSize size, Func<PageSize, Task<ServedPage>> read)
    {
        Caller caller = transfer.Stream.Caller;
        CallerBudget.Lease? lease = await ReserveAsync(transfer, size.Bytes);
        try
        {
            transfer.Stream.BeginDelay(StreamDelays.Response);
            Task<ServedPage> reading = read(size);
            while (lease is not null && !await CompletesSoonAsync(reading, transfer))
            {
                // A read takes its memory only when the blocks arrive.
                if (!budget.IsAwaited(caller)) continue;
                lease.Dispose();
                lease = null;
            }

            using ServedPage page = await reading;
            transfer.Stream.EndDelay();
            if (page.Blocks is [var large] && large.Size > size.Bytes)
            {
                lease?.Dispose();
                lease = await ReserveAsync(transfer, large.Size);
            }
            else if (lease is null && page.Blocks is not [])
            {
                lease = await budget.TakeAsync(caller, size.Bytes, 2 * HoldTime, time, transfer.Aborted);
            }

            long started = time.GetTimestamp();
            StalledReaders.Reader? stalled = await WriteAsync(transfer, page.Blocks, isReserved: lease is not null);
            return (page.Blocks.Length > 0, size.After(page.Blocks.Length, page.Bytes, time.GetElapsedTime(started)), stalled);
        }
        finally
        {
            lease?.Dispose();
        }
    }

    /// <param name="isReserved">False if the page is not within the budget, so that only its first block may be sent.</param>
    /// <returns>The wait for a caller that has not read the last written block; null if it has.</returns>
    private async Task<StalledReaders.Reader?> WriteAsync(Transfer transfer, ServedBlock[] blocks, bool isReserved)
    {
        OpenStream stream = transfer.Stream;
        long started = time.GetTimestamp();
        foreach ((int index, ServedBlock block) in blocks.Index())
        {
            transfer.Prepare?.Invoke(blocks.AsSpan(index + 1));
            if (!transfer.Write(block)) break;
            long bytes = transfer.Target.UnflushedBytes;
            stream.OnSent(block.Block.Number, bytes);
            Task flush = transfer.WriteRest?.Invoke() ?? FlushAsync(transfer.Target, transfer.Aborted).AsTask();
            if (!flush.IsCompleted)
            {
                stream.BeginDelay(StreamDelays.Reader);
                while (!await CompletesSoonAsync(flush, transfer))
                {
                    // The reservation of a stalled stream's receipts ends, so its page must not keep them.
                    bool mustRelease = MustYield() || (block.Receipts is not null && stream.HasStalledFor(StallTime));
                    long held = transfer.WriteRest is null ? bytes : bytes + BlockRecordEncoder.HeldBytes(block);
                    if (mustRelease && _stalled.TryAdd(stream, flush, held) is { } stalled) return stalled;
                }

                stream.EndDelay();
            }

            await flush;
            if (MustYield()) break;
        }

        return null;

        bool MustYield() =>
            !isReserved || stream.IsEnded || (time.GetElapsedTime(started) >= HoldTime && budget.IsAwaited(stream.Caller));
    }

    private async Task AwaitReaderAsync(OpenStream stream, StalledReaders.Reader stalled)
    {
        using (stalled) await Task.WhenAny(stalled.Flush, stalled.Evicted);
        if (stalled.Flush.IsCompleted)
        {
            stream.EndDelay();
            await stalled.Flush;
            return;
        }

        metrics.Refused(nameof(StalledReaders), stream.Caller);
        stream.Abort();
        await stalled.Flush.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        throw new OperationCanceledException("The caller has stopped reading.", new ConnectionAbortedException());
    }

    /// <summary>Waits for a task until the next check is due. The waits of a page share their timer.</summary>
    private async ValueTask<bool> CompletesSoonAsync(Task task, Transfer transfer)
    {
        if (task.IsCompleted) return true;
        if (transfer.Check.IsCompleted) transfer.Check = Task.Delay(HoldTime, time, CancellationToken.None);
        await Task.WhenAny(task, transfer.Check);
        return task.IsCompleted;
    }

    private async ValueTask<CallerBudget.Lease> ReserveAsync(Transfer transfer, int bytes)
    {
        ValueTask<CallerBudget.Lease> reserving = TakeAsync(transfer.Stream.Caller, bytes, transfer.Aborted);
        if (reserving.IsCompleted) return await reserving;
        Task<CallerBudget.Lease> pending = reserving.AsTask();
        transfer.Stream.BeginDelay(StreamDelays.Memory);
        try
        {
            await (transfer.WhileReserving?.Invoke(pending) ?? pending);
        }
        catch
        {
            ReleaseAsync().Ignore();   // the memory may still be granted
            throw;
        }

        transfer.Stream.EndDelay();
        return await pending;

        async Task ReleaseAsync() => (await pending).Dispose();
    }

    private async ValueTask<CallerBudget.Lease> TakeAsync(Caller caller, int bytes, CancellationToken cancellationToken)
    {
        if (await budget.TakeAsync(
            caller, bytes, settings.CurrentValue.Limits.RequestTimeout, time, cancellationToken) is { } lease)
        {
            return lease;
        }

        metrics.Refused(nameof(GatewayLimits.BlockBytesMax), caller);
        throw new BudgetTimeoutException();
    }

    /// <summary>
    /// Other streams hold the entire memory budget. This is caused by callers, so it is counted but not logged.
    /// </summary>
    internal sealed class BudgetTimeoutException : Exception;

    /// <summary>The destination of one page.</summary>
    private sealed record Transfer(
        OpenStream Stream, PipeWriter Target, Func<ServedBlock, bool> Write, Func<Task>? WriteRest,
        Action<ReadOnlySpan<ServedBlock>>? Prepare, Func<Task, Task>? WhileReserving, CancellationToken Aborted)
    {
        /// <summary>Completes when the stream must check whether another one waits for memory.</summary>
        public Task Check { get; set; } = Task.CompletedTask;
    }
}
