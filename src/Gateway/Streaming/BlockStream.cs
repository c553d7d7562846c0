using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using OpSync.Codec.Archive;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Streaming;

/// <summary>Streams stored blocks in ascending order. <see cref="ChainStream"/> also fetches missing ones.</summary>
internal sealed class BlockStream(
    BlockPages pages, IGrainFactory grains, HeadsReportCache heads, IHostApplicationLifetime lifetime, TimeProvider time)
{
    /// <summary>Duration of one long poll for the next block, short enough to detect disconnected callers.</summary>
    private static readonly TimeSpan WaitStep = TimeSpan.FromSeconds(5);

    /// <summary>Keep-alive interval. Proxies close connections that are idle for a minute.</summary>
    private static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(15);

    public int Open => pages.Slots.Used;

    /// <summary>Streams until the last height, the first gap, or the caller disconnects.</summary>
    /// <remarks>The status is sent before the first block, so every failure aborts the connection.</remarks>
    public async Task<IResult> RunAsync(HttpContext context, BlockStreamQuery query)
    {
        Caller caller = Caller.Of(context);
        if (pages.Slots.TryEnter(caller) is { } refusal) return Problem.Of(refusal.Status, "too-many-streams", refusal.Text);
        try
        {
            using ResetOnCrash reset = new(context);
            using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(
                context.RequestAborted, lifetime.ApplicationStopping);
            if (!await TrySendAsync(context, caller, query, stop.Token)) context.Abort();
            return TypedResults.Empty;
        }
        catch (BlockPages.BudgetTimeoutException)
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
            pages.Slots.Leave(caller);
        }
    }

    /// <returns>False if the response is incomplete, or has blocks that were reorged out without notice.</returns>
    private async Task<bool> TrySendAsync(
        HttpContext context, Caller caller, BlockStreamQuery query, CancellationToken cancellationToken)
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
        StreamCursor cursor = new(query.First, canRewind: query.Follow);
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

            if (hasSent && !cursor.IsBroken) continue;
            if (reorgs is null) return !cursor.IsBroken && query.To is null;
            if (!await TryFollowAsync(reader, reorgs, target, query, cursor, cancellationToken)) return false;
        }

        return true;
    }

    /// <summary>Waits for the next block of a following stream, and rewinds the stream after a reorg.</summary>
    /// <returns>False if the stream cannot continue.</returns>
    private async Task<bool> TryFollowAsync(
        IBlockReaderGrain reader, ReorgWatcher reorgs, PipeWriter target, BlockStreamQuery query, StreamCursor cursor,
        CancellationToken cancellationToken)
    {
        Reorg? found = null;
        if (cursor.IsBroken)
        {
            found = await reorgs.FindAsync(cursor.Next - 1, cancellationToken);
        }
        else
        {
            if (query.To is not null && await IsPrunedAsync(reader, query, cursor).WaitAsync(cancellationToken)) return false;
            if (await LowestBlockCheck.IsOutOfReachAsync(grains, query.Chain, cursor.Next).WaitAsync(cancellationToken))
                return false;
            Task<BlockPage> next = reader.Read(Page(query, cursor) with { CountMax = 1, BytesMax = 1, Wait = WaitStep });
            if (cursor.IsNew) await next.WaitAsync(cancellationToken);
            else found = await reorgs.WaitAsync(next, cursor.Next - 1, cancellationToken);
        }

        // If no reorg explains a broken link, continuing would join two branches.
        if (found is not { } reorg) return !cursor.IsBroken;

        // An archive holds each height only once.
        if (query.Format == BlockFormat.Wire) return false;
        bool isLinkKnown = cursor.Rewind(reorg.First);
        if (!isLinkKnown && query.To is not null) return false;
        WriteLine(target, query, reorg);
        return true;
    }

    /// <summary>True if pruning has overtaken a stream, so that its next block will not arrive.</summary>
    private static async Task<bool> IsPrunedAsync(IBlockReaderGrain reader, BlockStreamQuery query, StreamCursor cursor) =>
        cursor.Next > query.First
        && (await reader.GetRuns(new BlockRange(query.First, long.MaxValue))).Runs is [var lowest, ..]
        && lowest.Range.First > cursor.Next;

    /// <summary>Writes a reorg line in JSON formats. In SSZ, a reorg shows only as a decreasing height.</summary>
    private static void WriteLine(PipeWriter target, BlockStreamQuery query, Reorg reorg)
    {
        if (query.Format is not (BlockFormat.Json or BlockFormat.Header)) return;
        ReorganisationLineJson line = new() { Reorganisation = JsonMapper.Reorg(query.Chain.Name, reorg) };
        using (Utf8JsonWriter json = new(target))
            JsonSerializer.Serialize(json, line, GatewayJson.Default.ReorganisationLineJson);
        target.Write("\n"u8);
    }

    /// <summary>Sends the available blocks, stopping at one that does not link to its predecessor.</summary>
    /// <returns>Whether any block was available.</returns>
    private Task<bool> SendPageAsync(
        IBlockReaderGrain reader, PipeWriter target, Caller caller, BlockStreamQuery query, StreamCursor cursor,
        CancellationToken cancellationToken)
    {
        return pages.SendAsync(caller, target, ReadAsync, Write, cancellationToken);

        async Task<StoredPayload[]> ReadAsync() => (await reader.Read(Page(query, cursor)).WaitAsync(cancellationToken)).Blocks;

        bool Write(StoredPayload block)
        {
            if (!cursor.Accepts(block)) return false;
            BlockFormatWriter.WriteRecord(target, query.Chain.Spec, block, query.Format);
            cursor.Advance(block);
            return true;
        }
    }

    private static BlockPageQuery Page(BlockStreamQuery query, StreamCursor cursor) =>
        BlockPages.Query(cursor.Next, query.Last).Within(query.Range);
}

/// <summary>The parameters of a block stream.</summary>
/// <param name="To">The height that the response must reach; null if it has none.</param>
/// <param name="Follow">True to wait for blocks that are not stored yet.</param>
/// <param name="Range">The completed range to read, or null for the canonical chain.</param>
internal sealed record BlockStreamQuery(
    GatewayChain Chain, ulong First, ulong? To, bool Follow, BlockFormat Format, RangeReport? Range)
{
    /// <summary>The highest height to read.</summary>
    public ulong Last => To ?? long.MaxValue;

    /// <summary>True if the stream follows the chain without a last height.</summary>
    public bool IsEndless => Follow && To is null;
}
