using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using OpSync.Codec.Archive;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Streaming;

/// <summary>
/// Streams blocks in ascending order, page by page. The next page is read only after the previous one is consumed, so a slow
/// caller holds one page of its own budget and delays no other caller.
/// </summary>
internal sealed class BlockStream(
    IOptionsMonitor<GatewaySettings> settings, CallerBudget budget, IGrainFactory grains,
    HeadsReportCache heads, IHostApplicationLifetime lifetime,
    CallerMetrics metrics, TimeProvider time)
{
    private const int PageCount = 256;
    private const int PageBytes = 512 << 10;

    /// <summary>Duration of one long poll for the next block, short enough to detect disconnected callers.</summary>
    private static readonly TimeSpan WaitStep = TimeSpan.FromSeconds(5);

    /// <summary>Keep-alive interval. Proxies close connections that are idle for a minute.</summary>
    private static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(15);

    private readonly StreamSlots _slots = new(
        "streams", nameof(GatewayLimits.StreamsMax), () => settings.CurrentValue.Limits.Streams,
        metrics);

    public int Open => _slots.Used;

    /// <summary>Streams until the last height, the first gap, or the caller disconnects.</summary>
    public async Task<IResult> RunAsync(HttpContext context, BlockStreamQuery query)
    {
        Caller caller = Caller.Of(context);
        if (_slots.TryEnter(caller) is { } refusal) return Problem.Of(refusal.Status, "too-many-streams", refusal.Text);
        try
        {
            using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(
                context.RequestAborted, lifetime.ApplicationStopping);
            await SendAsync(context, caller, query, stop.Token);
            return TypedResults.Empty;
        }
        catch (BudgetTimeoutException)
        {
            context.Abort();   // clients retry an aborted stream but keep waiting on an idle one
            return TypedResults.Empty;
        }
        catch (OperationCanceledException) when (!context.RequestAborted.IsCancellationRequested)
        {
            // The process is stopping. Only complete records were sent, but a caller that expects an end would mistake a clean
            // one for a gap or for the last block.
            if (!query.IsEndless) context.Abort();
            return TypedResults.Empty;
        }
        finally
        {
            _slots.Leave(caller);
        }
    }

    private async Task SendAsync(HttpContext context, Caller caller, BlockStreamQuery query, CancellationToken cancellationToken)
    {
        context.Response.Headers["OpSync-First"] = query.First.ToString(CultureInfo.InvariantCulture);
        PipeWriter target = LiveResponse.Begin(context, BlockFormats.StreamTypeOf(query.Format));
        if (query.Format == BlockFormat.Wire)
        {
            new ArchiveHeader(query.Chain.ChainId, query.Chain.Spec.Genesis.Hash, query.First, query.Last)
                .Write(target.GetSpan(ArchiveHeader.Size)[..ArchiveHeader.Size]);
            target.Advance(ArchiveHeader.Size);
        }

        // Flush the headers, so that a caller waiting for the first block sees that its request was accepted.
        // With any Accept-Encoding, the writer wraps the body, and skips a flush without content.
        await target.FlushAsync(cancellationToken);
        await context.Response.Body.FlushAsync(cancellationToken);
        IBlockReaderGrain reader = grains.GetReader(query.Chain.ChainId);
        ReorgWatcher? reorgs = query.Follow ? new ReorgWatcher(grains, heads, query.Chain.ChainId) : null;
        if (reorgs is not null) await reorgs.BeginAsync();
        Cursor cursor = new(query.First, isLinked: query.Follow || query.Range is not null);
        long sentAt = time.GetTimestamp();
        while (cursor.Next <= query.Last)
        {
            cancellationToken.ThrowIfCancellationRequested();
            bool hasSent = await SendPageAsync(reader, target, caller, query, cursor, cancellationToken);
            if (hasSent)
            {
                sentAt = time.GetTimestamp();
            }
            else if (time.GetElapsedTime(sentAt) >= KeepAliveInterval && query.Format is BlockFormat.Json or BlockFormat.Header)
            {
                // Keep-alive: leading whitespace does not affect the next JSON line.
                target.Write(" "u8);
                await target.FlushAsync(cancellationToken);
                sentAt = time.GetTimestamp();
            }

            Reorg? found = null;
            if (reorgs is not null && cursor.IsBroken)
            {
                found = await reorgs.FindAsync(cursor.Next - 1, cancellationToken);
                if (found is null) cursor.ResumeAt(cursor.Next);
            }
            else if (cursor.IsBroken || (!hasSent && !query.Follow))
            {
                EndAtGap(context, query);
                return;
            }
            else if (!hasSent)
            {
                Task<BlockPage> next = reader.Read(Page(query, cursor.Next, 1, 1, WaitStep));
                if (reorgs is null || cursor.IsNew) await next.WaitAsync(cancellationToken);
                else found = await reorgs.WaitAsync(next, cursor.Next - 1, cancellationToken);
            }

            if (found is not { } reorg) continue;
            if (query.Format == BlockFormat.Wire)
            {
                // An archive holds each height only once. Abort, so that it does not appear complete.
                context.Abort();
                return;
            }

            cursor.ResumeAt(Math.Max(reorg.First, query.First));
            WriteLine(target, query, reorg);
        }
    }

    /// <summary>Aborts the stream of a range that was pruned or reorged, so that it does not appear complete.</summary>
    private static void EndAtGap(HttpContext context, BlockStreamQuery query)
    {
        if (query.Range is not null) context.Abort();
    }

    /// <summary>Writes a reorg line in JSON formats. In SSZ, a reorg shows only as a decreasing height.</summary>
    private static void WriteLine(PipeWriter target, BlockStreamQuery query, Reorg reorg)
    {
        if (query.Format is not (BlockFormat.Json or BlockFormat.Header)) return;
        ReorganisationLineJson line = new() { Reorganisation = JsonMapper.Reorg(query.Chain.Name, reorg) };
        using (Utf8JsonWriter json = new(target))
            JsonSerializer.Serialize(json, line, GatewayJson.Default.ReorganisationLineJson);
        target.Write("\n"u8);
    }

    /// <summary>Sends the available blocks, stopping at one that does not link to its predecessor if links are checked.</summary>
    /// <returns>Whether any block was available.</returns>
    private async Task<bool> SendPageAsync(
        IBlockReaderGrain reader, PipeWriter target, Caller caller, BlockStreamQuery query, Cursor cursor,
        CancellationToken cancellationToken)
    {
        // Reserve memory before reading, and release it once the caller has consumed the page.
        CallerBudget.Lease lease = await ReserveAsync(caller, PageBytes, cancellationToken);
        try
        {
            BlockPage page =
                await reader.Read(Page(query, cursor.Next, PageCount, PageBytes, TimeSpan.Zero)).WaitAsync(cancellationToken);
            if (page.Blocks is [{ Wire.Length: > PageBytes } large])
            {
                lease.Dispose();
                lease = await ReserveAsync(caller, large.Wire.Length, cancellationToken);
            }

            foreach (StoredPayload block in page.Blocks)
            {
                if (!cursor.Accepts(block)) break;
                BlockFormatWriter.WriteRecord(target, query.Chain.Spec, block, query.Format);
                FlushResult flushed = await target.FlushAsync(cancellationToken);
                if (flushed.IsCompleted || flushed.IsCanceled) throw new OperationCanceledException(cancellationToken);
                cursor.Advance(block);
            }

            return page.Blocks.Length > 0;
        }
        finally
        {
            lease.Dispose();
        }
    }

    /// <exception cref="BudgetTimeoutException">No memory became available within the request timeout.</exception>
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

    private static BlockPageQuery Page(BlockStreamQuery query, ulong next, int count, int bytes, TimeSpan wait) =>
        new BlockPageQuery(next, query.Last, count, bytes, wait).Within(query.Range);

    /// <summary>
    /// Other streams hold the entire memory budget. This is caused by callers, so it is counted but not logged.
    /// </summary>
    private sealed class BudgetTimeoutException : Exception;

    /// <summary>The position of a stream.</summary>
    /// <param name="isLinked">Whether each block must link to its predecessor.</param>
    private sealed class Cursor(ulong first, bool isLinked)
    {
        private Hash32? _last;

        public ulong Next { get; private set; } = first;

        /// <summary>Nothing was sent yet.</summary>
        public bool IsNew { get; private set; } = true;

        /// <summary>The next block does not link to the last one.</summary>
        public bool IsBroken { get; private set; }

        public bool Accepts(StoredPayload block) => !(IsBroken = isLinked && _last is { } last && block.ParentHash != last);

        public void Advance(StoredPayload block)
        {
            Next = block.Block.Number + 1;
            _last = block.Block.Hash;
            IsNew = false;
        }

        /// <summary>Resumes at a height without checking that block's parent.</summary>
        public void ResumeAt(ulong next)
        {
            Next = next;
            _last = null;
            IsBroken = false;
        }
    }
}

/// <summary>The parameters of a block stream.</summary>
/// <param name="Follow">True to wait for blocks that are not stored yet.</param>
/// <param name="Range">The completed range to read, or null for the canonical chain.</param>
internal sealed record BlockStreamQuery(
    GatewayChain Chain, ulong First, ulong Last, bool Follow, BlockFormat Format, RangeReport? Range)
{
    /// <summary>True if the stream follows the chain without a last height.</summary>
    public bool IsEndless => Follow && Last == long.MaxValue;
}
