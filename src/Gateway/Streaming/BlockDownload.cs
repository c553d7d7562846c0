using System.Globalization;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using OpSync.Codec.Archive;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Listing;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Streaming;

/// <summary>
/// Sends stored blocks of one branch in ascending order. Only <see cref="ChainStream"/> fetches blocks and follows the chain.
/// </summary>
internal sealed class BlockDownload(
    BlockPages pages, LocalStreamDirectory streams, PayloadSource payloads, IHostApplicationLifetime lifetime)
{
    /// <summary>Sends blocks until the last height, the first gap, or the caller disconnects.</summary>
    /// <remarks>The status is sent before the first block, so every failure aborts the connection.</remarks>
    public async Task<IResult> RunAsync(HttpContext context, BlockDownloadQuery query)
    {
        Caller caller = Caller.Of(context);
        if (streams.Slots.TryEnter(caller) is { } refusal) return Problem.Of(refusal.Status, "too-many-streams", refusal.Text);
        using OpenStream stream = streams.Add(caller, query.Chain, query.First, query.To, isDownload: true, context.Abort);
        try
        {
            using ResetOnCrash reset = new(context);
            using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(
                context.RequestAborted, lifetime.ApplicationStopping, stream.Ended);
            PipeWriter target = await BeginAsync(context, query, stop.Token);
            if (!await TrySendAsync(target, stream, query, stop.Token)) context.Abort();
        }
        catch (BlockPages.BudgetTimeoutException)
        {
            context.Abort();   // clients retry an aborted download but keep waiting on an idle one
        }
        catch (OperationCanceledException) when (!context.RequestAborted.IsCancellationRequested)
        {
            // The process is stopping, or the download was ended. The caller would mistake a clean end for the last block.
            context.Abort();
        }

        return TypedResults.Empty;
    }

    private static async Task<PipeWriter> BeginAsync(
        HttpContext context, BlockDownloadQuery query, CancellationToken cancellationToken)
    {
        context.Response.Headers["OpSync-First"] = query.First.ToString(CultureInfo.InvariantCulture);
        PipeWriter target = LiveResponse.Begin(context, BlockFormats.StreamTypeOf(query.Format));
        if (query.Format == BlockFormat.Wire)
        {
            new ArchiveHeader(query.Chain.ChainId, query.Chain.Spec.Genesis.Hash, query.First, query.Last)
                .Write(target.GetSpan(ArchiveHeader.Size)[..ArchiveHeader.Size]);
            target.Advance(ArchiveHeader.Size);
        }

        // Flush the headers, so that a caller whose first page waits for memory sees that its request was accepted.
        // With any Accept-Encoding, the writer wraps the body, and skips a flush without content.
        await target.FlushAsync(cancellationToken);
        await context.Response.Body.FlushAsync(cancellationToken);
        return target;
    }

    /// <returns>False if a requested block is missing, or a reorg has replaced blocks that were sent.</returns>
    private async Task<bool> TrySendAsync(
        PipeWriter target, OpenStream stream, BlockDownloadQuery query, CancellationToken cancellationToken)
    {
        ulong next = query.First;
        Hash32? parent = null;
        bool isLinked = true;
        PageSize size = PageSize.Smallest;
        while (next <= query.Last)
        {
            cancellationToken.ThrowIfCancellationRequested();
            (bool hasBlocks, size) = await pages.SendAsync(stream, target, size, ReadAsync, Write, cancellationToken);
            if (!isLinked) return false;
            if (!hasBlocks) return query.To is null;
        }

        return true;

        Task<ServedPage> ReadAsync(PageSize limit) => payloads.ReadPooledAsync(
            query.Chain.ChainId,
            limit.Query(next, query.Last).Within(query.Range) with { IncludeHeaders = query.Format == BlockFormat.Header },
            cancellationToken);

        bool Write(ServedBlock block)
        {
            isLinked = parent is null || block.ParentHash == parent;
            if (!isLinked) return false;
            BlockFormatWriter.WriteRecord(target, query.Chain.Spec, block, query.Format);
            parent = block.Block.Hash;
            next = block.Block.Number + 1;
            return true;
        }
    }
}

/// <summary>The parameters of a download.</summary>
/// <param name="To">The height that the response must reach; null if it has none.</param>
/// <param name="Range">The completed range to read, or null for the canonical chain.</param>
internal sealed record BlockDownloadQuery(GatewayChain Chain, ulong First, ulong? To, BlockFormat Format, RangeReport? Range)
{
    /// <summary>The highest height to read.</summary>
    public ulong Last => To ?? long.MaxValue;
}
