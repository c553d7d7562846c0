using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Following;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Streaming.Receipts;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Streaming;

/// <summary>Finds the steps of one stream of records. It knows no HTTP, so simulations run it unchanged.</summary>
/// <remarks>
/// Every read names a trusted descendant, a head or a chunk's anchor, and returns only blocks that link to it. Reorgs are found
/// from hashes alone, so it does not matter whether they happened before the request.
/// </remarks>
/// <param name="receipts">Null unless the stream includes receipts or logs.</param>
internal sealed class StreamCursor(
    ChainStreamQuery query, ChunkFetcher fetcher, ChainFollower follower, PayloadSource payloads, IGrainFactory grains,
    TimeProvider time, ReceiptFetcher? receipts = null)
{
    /// <summary>Within this distance of its head, a stream has caught up, and shares its reads with the others.</summary>
    private const ulong TipDistance = 8;

    /// <summary>It keeps sharing them up to this distance, because a reorg or a new batch moves many blocks at once.</summary>
    private const ulong SharedDistance = 8_192;

    /// <summary>Maximum age of the heads while the stream reads.</summary>
    private static readonly TimeSpan HeadsLifetime = TimeSpan.FromSeconds(1);

    /// <summary>Initial polling interval for a missing block. The interval grows with each poll.</summary>
    private static readonly TimeSpan PollIntervalMin = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan PollIntervalMax = TimeSpan.FromSeconds(1);

    private readonly StreamPosition _position = new(query);
    private readonly IBlockReaderGrain _reader = grains.GetReader(query.ChainId);
    private readonly StreamHeadTracker _sentHeads = new(query, follower.Forks, time);
    private PageSize _size;
    private CancellationToken _aborted;
    private HeadsReport? _heads;
    private long _headsAt;
    private StreamBounds? _sentWithin;   // on an unfollowed chain, the bounds of the last step if it has sent blocks
    private ulong? _ceiling;   // of the last step
    private bool _isTipAnchored;   // the last sent block links to an anchor that counts as finalized
    private bool _awaitsHead;
    private bool _awaitsReceipts;
    private bool _hasCaughtUp;
    private long? _reorgSequence;   // of the heads with which the last reorg was found
    private TimeSpan _pollInterval = PollIntervalMin;
    private (BlockId Tip, BlockId Head)? _unaffected;   // the last pair that showed no reorg

    /// <summary>The height of the next block.</summary>
    public ulong Next => _position.Next;

    private bool AreHeadsOutdated => _heads is null || time.GetElapsedTime(_headsAt) >= HeadsLifetime;

    private bool IsBoundedByRuns => query.Head == HeadTag.Unsafe && StreamBounds.IsUnfollowed(_heads!);

    /// <summary>Blocks of a new chunk do not link to the head, so reading them before its anchor is known is in vain.</summary>
    private bool AwaitsChunk => fetcher.Plan is { Current: not null, Anchor: null };

    /// <summary>Returns the next step. After a <see cref="StreamStep.Wait"/>, call <see cref="WaitAsync"/> first.</summary>
    /// <param name="size">The limits of the step's blocks.</param>
    /// <param name="aborted">Cancels a read that waits for a database connection.</param>
    public async Task<StreamStep> StepAsync(PageSize size, CancellationToken aborted)
    {
        // A held block is read again at each step, which reveals its reorg. The blocks above it would be read in vain.
        _size = receipts is { IsHolding: true } ? size with { Count = 1 } : size;
        _aborted = aborted;
        _awaitsReceipts = false;
        if (_position.End is { } reached) return new StreamStep.End(reached);
        if (await ContinueRunAsync() is { } continued) return continued;
        StreamBounds bounds = await FindBoundsAsync();
        _ceiling = bounds.Ceiling;
        _position.CheckAgainst(bounds);
        if (_position.End is { } last) return new StreamStep.End(last);

        StreamStep step = await FindBlocksAsync(_position.FindWanted(bounds), bounds);

        // A reorg to a chain that is no longer than the sent one has no next block that would reveal it.
        if (step is StreamStep.Wait && bounds.Unsafe is { } head && _position.MayBeReorgedBy(head))
            step = await FindReorgAsync(head, bounds) ?? step;
        if (step is not StreamStep.Wait) _pollInterval = PollIntervalMin;
        if (step is not StreamStep.Send && !_awaitsReceipts) receipts?.Clear();
        if (step is StreamStep.Send && IsBoundedByRuns) _sentWithin = bounds;
        return step;
    }

    /// <summary>Takes back the blocks of the last step above one of them, because they were not sent.</summary>
    public void ContinueAfter(BlockId sent) => _position.Rewind(sent);

    /// <summary>Returns the heads among the sent blocks. Call it after a step's records have been sent.</summary>
    public Task<StreamHeads> FindHeadsAsync() => _sentHeads.UpdateAsync(_position, _isTipAnchored, _heads!, _ceiling);

    /// <summary>Releases the stream's chunks and receipts between two steps. The next step requests them again.</summary>
    public Task ReleaseAsync()
    {
        receipts?.Clear();
        return fetcher.ReleaseAsync();
    }

    /// <summary>Waits until the next step may differ, for about a second at most.</summary>
    public async Task WaitAsync()
    {
        if (_awaitsReceipts)
        {
            // The receipts of a block that is reorged out never arrive.
            Task<HeadsReport> reorg = follower.Heads.WaitAsync(_heads!);
            await Task.WhenAny(receipts!.WaitAsync(), reorg);
            if (reorg.IsCompleted) SetHeads(await reorg);
            return;
        }

        if (_awaitsHead)
        {
            SetHeads(await follower.Heads.WaitAsync(_heads!));
            return;
        }

        Task delay = Task.Delay(_pollInterval, time);
        if (fetcher.Plan.Current is null)
        {
            // A gap below the head is closed when the contiguous head advances. A chunk changes no head.
            Task<HeadsReport> change = follower.Heads.WaitAsync(_heads!);
            await Task.WhenAny(delay, change);
            if (change.IsCompleted) SetHeads(await change);
        }
        else
        {
            // The delay also limits the long poll, because a call through a dead silo is never answered.
            Task<ChunkPoll> poll = fetcher.WaitForChunkAsync();
            await Task.WhenAny(delay, poll);
            if (poll.IsCompleted && await poll == ChunkPoll.NotRunning) await delay;
        }

        _pollInterval = _pollInterval * 1.25 < PollIntervalMax ? _pollInterval * 1.25 : PollIntervalMax;
    }

    /// <summary>Reuses the bounds of an unfollowed chain, because finding them can cost as much as reading a page.</summary>
    /// <returns>Null if the step needs current bounds. Outdated ones must neither end the stream nor start a download.</returns>
    private async Task<StreamStep?> ContinueRunAsync()
    {
        StreamBounds? bounds = _sentWithin;
        _sentWithin = null;
        if (bounds is not { Unsafe: { } top } || Next > top.Number || AreHeadsOutdated) return null;
        fetcher.Plan.MoveTo(Next);
        StreamStep? step = AwaitsChunk ? null : await ReadNextAsync(Next, top.Number, bounds);
        if (step is StreamStep.Send) _sentWithin = bounds;
        return step;
    }

    private async Task<StreamBounds> FindBoundsAsync()
    {
        if (_heads is null) SetHeads(await follower.Heads.RefreshAsync());
        else if (AreHeadsOutdated) SetHeads(await follower.Heads.GetRecentAsync());
        if (!IsBoundedByRuns) return StreamBounds.Of(_heads!, query.Head, query.Genesis);

        BlockRun[] runs = (await _reader.GetRuns(new BlockRange(_position.Tip?.Number ?? LowestWanted(), long.MaxValue))).Runs;
        bool hasNext = runs is [.., var highest] && highest.Range.Last >= Next;
        return StreamBounds.OfUnfollowed(runs, hasNext ? [] : await follower.GetAnchorsAsync());

        ulong LowestWanted() => Math.Min(Next, query.To ?? Next);
    }

    private void SetHeads(HeadsReport heads)
    {
        _heads = heads;
        _headsAt = time.GetTimestamp();
    }

    private async Task<StreamStep> FindBlocksAsync(ulong wanted, StreamBounds bounds)
    {
        _awaitsHead = false;
        _hasCaughtUp = wanted + (_hasCaughtUp ? SharedDistance : TipDistance) > bounds.Ceiling;
        if (bounds.Ceiling is not { } ceiling || wanted > ceiling)
        {
            await fetcher.ReleaseAsync();
            _awaitsHead = !StreamBounds.IsUnfollowed(_heads!);
            return new StreamStep.Wait($"The {query.Head.ToString().ToLowerInvariant()} head has not reached block {wanted}.");
        }

        fetcher.Plan.MoveTo(wanted);
        bool awaitsBackfill = _pollInterval > PollIntervalMin && bounds.IsBackfilledSoon(wanted);
        if (!AwaitsChunk && await ReadNextAsync(wanted, ceiling, bounds, willWait: awaitsBackfill) is { } step) return step;
        if (bounds.IsBackfilledSoon(wanted) || (!query.MayFetch && bounds.IsFollowed(wanted)))
            return ChunkFetcher.AwaitBackfill(wanted, bounds);
        if (!query.MayFetch) return StreamProblems.MayNotFetch(wanted);

        StreamStep otherwise = await fetcher.FetchAsync(wanted, ceiling, bounds);
        bool willWait = otherwise is StreamStep.Wait && AwaitsChunk;
        return await ReadNextAsync(wanted, ceiling, bounds, willWait) ?? otherwise;
    }

    /// <param name="willWait">True if the stream is waiting for the block, and continues to unless it is found.</param>
    /// <returns>Null if the wanted block is not stored, or links to no trusted descendant.</returns>
    private async Task<StreamStep?> ReadNextAsync(ulong wanted, ulong ceiling, StreamBounds bounds, bool willWait = false)
    {
        ulong last = wanted < Next ? wanted : Math.Min(ceiling, query.To ?? ceiling);
        if (fetcher.Plan is { Anchor: { } anchor, Current: { } chunk }
            && await ReadAsync(wanted, Math.Min(last, chunk.Heights.Last), anchor) is { Blocks: [_, ..] } fetched)
        {
            Proof proof = new(anchor, HasSourceAnchor: chunk.SourceAnchor is not null, fetcher.Plan.IsAnchorFinalized);
            return await AcceptAsync(fetched, proof, bounds);
        }

        BlockId[] heads = wanted == query.Genesis.Number ? [query.Genesis] : bounds.Heads;
        foreach (BlockId head in heads.Where(h => h.Number >= wanted))
        {
            ServedPage page = await ReadBelowAsync(head, wanted, last, willWait, bounds);
            if (page.Blocks is []) continue;
            await fetcher.ReleaseAsync();
            return await AcceptAsync(page, new Proof(head, HasSourceAnchor: false, HasFinalizedAnchor: false), bounds);
        }

        return null;
    }

    private async Task<ServedPage> ReadBelowAsync(BlockId head, ulong first, ulong last, bool willWait, StreamBounds bounds)
    {
        // The report that revealed a reorg may still have a lower head on the old branch, whose pages may still be shared.
        bool mayBeReorgedOut = _reorgSequence == _heads!.Sequence && head != bounds.Unsafe;
        if ((_hasCaughtUp || willWait) && !mayBeReorgedOut)
        {
            // An empty shared page may be outdated. That is harmless only where it leads to a wait.
            ServedPage shared = await follower.ReadAsync(first, last, head, query.NeedsHeaders);
            if (shared.Blocks is not [] || willWait || bounds.IsBackfilledSoon(first)) return shared;
        }

        return await ReadAsync(first, Math.Min(last, head.Number), head);
    }

    private async Task<StreamStep> AcceptAsync(ServedPage page, Proof proof, StreamBounds bounds)
    {
        ServedBlock[] blocks = page.Blocks;

        // Only a block that can be sent waits for its receipts, so they never delay a reorg record.
        if (receipts is not null && _position.CheckAgainst(blocks[0]))
        {
            ulong ceiling = bounds.Ceiling!.Value;
            blocks = await receipts.AttachAsync(blocks, ceiling, isHistory: Next + TipDistance <= ceiling);
        }

        if (blocks is [])
        {
            BlockId held = page.Blocks[0].Block;
            page.Dispose();
            return await HoldAsync(held, proof);
        }

        StreamStep? step = _position.Accept(blocks, proof.HasSourceAnchor);
        if (step is StreamStep.Send send)
        {
            _isTipAnchored = proof.HasFinalizedAnchor;
            return send with { Buffers = page };
        }

        page.Dispose();
        return step ?? await FindReorgAsync(proof.Descendant, bounds)
            ?? new StreamStep.Wait($"Block {_position.Tip} was reorged out. The new branch below it is being backfilled.");
    }

    /// <summary>Returns the step for a block whose receipts are missing.</summary>
    private async Task<StreamStep> HoldAsync(BlockId block, Proof proof)
    {
        (ReceiptsFault fault, string problem) = receipts!.Failure;
        if (fault == ReceiptsFault.NoSource) return StreamProblems.NoReceiptSource;
        if (fault == ReceiptsFault.TooLarge) return StreamProblems.ReceiptsTooLarge(block.Number, problem);
        if (fault == ReceiptsFault.Denied && await IsPermanentAsync(block, proof))
            return StreamProblems.NoReceipts(block.Number, problem);
        _awaitsReceipts = true;
        _isTipAnchored |= proof.HasFinalizedAnchor;
        return new StreamStep.Wait(fault == ReceiptsFault.None
            ? $"The receipts of block {block.Number} are being fetched."
            : StreamReport.DescribeMissingReceipts(block.Number, problem));
    }

    /// <summary>Returns true if no reorg can replace a block. Otherwise data sources may lack it for that reason.</summary>
    private async Task<bool> IsPermanentAsync(BlockId block, Proof proof) =>
        proof.HasFinalizedAnchor || _heads!.State == FollowState.Off
        || (_heads.Finalized is { } finalized && await follower.Forks.LinksAsync(block, finalized.Id));

    /// <summary>Compares the caller's last block with a trusted block.</summary>
    /// <returns>Null if the caller's block is on the same branch, or if that cannot be determined yet.</returns>
    private async Task<StreamStep?> FindReorgAsync(BlockId head, StreamBounds bounds)
    {
        BlockId tip = _position.Tip!.Value;
        if (_unaffected == (tip, head)) return null;
        ForkPoint fork = await follower.Forks.FindAsync(tip, head);
        if (fork is ForkPoint.None) _unaffected = (tip, head);
        if (fork is ForkPoint.Found reorg)
        {
            _reorgSequence = _heads!.Sequence;
            _isTipAnchored = false;
            _sentHeads.OnReorg(reorg.Ancestor);
        }

        return fork switch
        {
            ForkPoint.Found found => _position.Rewind(found.Ancestor),
            ForkPoint.Untraceable => StreamProblems.UnknownParent(tip),
            ForkPoint.Unlinked { IsReorgedOut: true } gap when !bounds.IsFollowed(gap.Number + 1) =>
                StreamProblems.UnknownParent(tip),
            ForkPoint.None or ForkPoint.Unlinked => null,
        };
    }

    private Task<ServedPage> ReadAsync(ulong first, ulong last, BlockId descendant) => payloads.ReadPooledAsync(
        query.ChainId,
        _size.Query(first, last) with { IncludeCallers = true, Descendant = descendant, IncludeHeaders = query.NeedsHeaders },
        _aborted);

    /// <summary>The trusted block to which a page links: a head, or the anchor of a chunk.</summary>
    private readonly record struct Proof(BlockId Descendant, bool HasSourceAnchor, bool HasFinalizedAnchor);
}
