using System.IO.Pipelines;
using Microsoft.Extensions.Options;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Streaming;

/// <summary>
/// Sends the blocks of streams and downloads, page by page. The next page is read only after the previous one is consumed, so a
/// slow caller holds one page of its own budget and no database connection, and delays no other caller.
/// </summary>
internal sealed class BlockPages(
    IOptionsMonitor<GatewaySettings> settings, CallerBudget budget, CallerMetrics metrics, TimeProvider time)
{
    /// <summary>The limit on open streams, which also counts downloads.</summary>
    public StreamSlots Slots { get; } = new(
        "streams", nameof(GatewayLimits.StreamsMax), () => settings.CurrentValue.Limits.Streams, metrics);

    /// <summary>Reserves memory for a page, reads it, and releases the memory once the caller has consumed it.</summary>
    /// <param name="wanted">The size that the previous page has returned.</param>
    /// <param name="write">Writes one block to <paramref name="target"/>, or returns false to omit the rest of the page.</param>
    /// <param name="whileReserving">Awaits a reservation that is not granted immediately, and may send records meanwhile.</param>
    /// <returns>Whether any block was available, and the size for the next page.</returns>
    /// <exception cref="BudgetTimeoutException">No memory became available within the request timeout.</exception>
    public async Task<(bool HasBlocks, PageSize Next)> SendAsync(
        Caller caller, PipeWriter target, PageSize wanted, Func<PageSize, Task<ServedPage>> read, Func<ServedBlock, bool> write,
        CancellationToken cancellationToken, Func<Task, Task>? whileReserving = null)
    {
        PageSize size = wanted.Within(budget.SpareOf(caller));
        CallerBudget.Lease lease = await AwaitAsync(ReserveAsync(caller, size.Bytes, cancellationToken), whileReserving);
        try
        {
            using ServedPage page = await read(size);
            if (page.Blocks is [var large] && large.Wire.Length > size.Bytes)
            {
                lease.Dispose();
                lease = await AwaitAsync(ReserveAsync(caller, large.Wire.Length, cancellationToken), whileReserving);
            }

            long started = time.GetTimestamp();
            foreach (ServedBlock block in page.Blocks)
            {
                if (!write(block)) break;
                await FlushAsync(target, cancellationToken);
            }

            return (page.Blocks.Length > 0, size.After(page.Blocks.Length, page.Bytes, time.GetElapsedTime(started)));
        }
        finally
        {
            lease.Dispose();
        }
    }

    /// <exception cref="OperationCanceledException">The caller has disconnected.</exception>
    public static async ValueTask FlushAsync(PipeWriter target, CancellationToken cancellationToken)
    {
        FlushResult flushed = await target.FlushAsync(cancellationToken);
        if (flushed.IsCompleted || flushed.IsCanceled) throw new OperationCanceledException(cancellationToken);
    }

    private static async ValueTask<CallerBudget.Lease> AwaitAsync(
        ValueTask<CallerBudget.Lease> reserving, Func<Task, Task>? whileReserving)
    {
        if (whileReserving is null || reserving.IsCompleted) return await reserving;
        Task<CallerBudget.Lease> pending = reserving.AsTask();
        try
        {
            await whileReserving(pending);
        }
        catch
        {
            ReleaseAsync().Ignore();   // the memory may still be granted
            throw;
        }

        return await pending;

        async Task ReleaseAsync() => (await pending).Dispose();
    }

    private async ValueTask<CallerBudget.Lease> ReserveAsync(Caller caller, int bytes, CancellationToken cancellationToken)
    {
        if (await budget.TakeAsync(
            caller, bytes, settings.CurrentValue.Limits.RequestTimeout, time, cancellationToken) is { } lease)
        {
            return lease;
        }

        metrics.Refused(nameof(GatewayLimits.BlockBytesMax));
        throw new BudgetTimeoutException();
    }

    /// <summary>
    /// Other streams hold the entire memory budget. This is caused by callers, so it is counted but not logged.
    /// </summary>
    internal sealed class BudgetTimeoutException : Exception;
}
