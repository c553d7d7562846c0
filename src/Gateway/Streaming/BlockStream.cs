using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using OpSync.Codec.Archive;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Json;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Streaming;

/// <summary>Streams stored blocks in ascending order. <see cref="ChainStream"/> also fetches missing ones.</summary>
internal sealed class BlockStream(
    BlockPages pages, PayloadSource payloads, ChainTips tips, IGrainFactory grains, HeadsReportCache heads,
    IHostApplicationLifetime lifetime, TimeProvider time)
{
    /// <summary>Interval at which a waiting stream checks that its next block can still arrive.</summary>
    private static readonly TimeSpan ReachCheckInterval = TimeSpan.FromSeconds(5);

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
        Following? following = null;
        if (query.Follow)
        {
            ulong chainId = query.Chain.ChainId;
            following = new Following(new StoredBlockFollower(tips, chainId), new ReorgWatcher(grains, heads, chainId));
            await following.Reorgs.BeginAsync();
        }

        StreamCursor cursor = new(query.First, canRewind: query.Follow);
        PageSize size = PageSize.Smallest;
        long sentAt = time.GetTimestamp();
        while (cursor.Next <= query.Last)
        {
            cancellationToken.ThrowIfCancellationRequested();
            (bool hasSent, PageSize next) = await pages.SendAsync(caller, target, size, ReadAsync, Write, cancellationToken);
            size = next;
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
            if (following is null) return !cursor.IsBroken && query.To is null;
            if (!await TryFollowAsync(following, target, query, cursor, cancellationToken)) return false;
        }

        return true;

        Task<ServedPage> ReadAsync(PageSize limit) => following is { Tip.IsWaiting: true }
            ? following.Tip.ReadAsync(cursor.Next, query.Last).WaitAsync(cancellationToken)
            : payloads.ReadPooledAsync(
                query.Chain.ChainId, limit.Query(cursor.Next, query.Last).Within(query.Range), cancellationToken);

        // Stops at a block that does not link to its predecessor.
        bool Write(ServedBlock block)
        {
            if (!cursor.Accepts(block)) return false;
            BlockFormatWriter.WriteRecord(target, query.Chain.Spec, block, query.Format);
            cursor.Advance(block);
            return true;
        }
    }

    /// <summary>Waits for the next block of a following stream, and rewinds the stream after a reorg.</summary>
    /// <returns>False if the stream cannot continue.</returns>
    private async Task<bool> TryFollowAsync(
        Following following, PipeWriter target, BlockStreamQuery query, StreamCursor cursor, CancellationToken cancellationToken)
    {
        Reorg? found = null;
        if (cursor.IsBroken)
        {
            found = await following.Reorgs.FindAsync(cursor.Next - 1, cancellationToken);
        }
        else
        {
            if (!await CanArriveAsync(following, query, cursor).WaitAsync(cancellationToken)) return false;
            HeadsReport report = await following.Tip.WaitAsync().WaitAsync(cancellationToken);
            if (!cursor.IsNew) found = following.Reorgs.Take(report, cursor.Next - 1);
        }

        // If no reorg explains a broken link, continuing would join two branches.
        if (found is not { } reorg) return !cursor.IsBroken;

        // An archive holds each height only once.
        if (query.Format == BlockFormat.Wire) return false;
        following.Tip.Reset();
        bool isLinkKnown = cursor.Rewind(reorg.First);
        if (!isLinkKnown && query.To is not null) return false;
        WriteLine(target, query, reorg);
        return true;
    }

    /// <summary>Returns false if the next block will never be stored. At the tip, this reads nothing.</summary>
    private async Task<bool> CanArriveAsync(Following following, BlockStreamQuery query, StreamCursor cursor)
    {
        if (following.Tip.IsWaiting && time.GetElapsedTime(following.CheckedAt) < ReachCheckInterval) return true;
        following.CheckedAt = time.GetTimestamp();
        if (following.Tip.IsNextBlock(cursor.Next)) return true;
        if (query.To is not null && await IsPrunedAsync(grains.GetReader(query.Chain.ChainId), query, cursor)) return false;
        return !await LowestBlockCheck.IsOutOfReachAsync(grains, query.Chain, cursor.Next);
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

    /// <summary>The state of a stream with <c>follow=true</c>.</summary>
    private sealed record Following(StoredBlockFollower Tip, ReorgWatcher Reorgs)
    {
        /// <summary>When the stream last checked that its next block can arrive.</summary>
        public long CheckedAt { get; set; }
    }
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
