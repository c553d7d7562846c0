using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Answers a stream's request for a chunk: finds its blocks in the store, or posts a range for them.</summary>
/// <param name="postRange">Opens a range, or joins the same one.</param>
internal sealed class ChunkProvider(
    ChainStreams streams, ChainAnchors anchors, ChainReadHolds holds, ChunkBacklog backlog, TimeProvider time,
    Func<RangePost, Task<RangePostResult>> postRange)
{
    /// <summary>At a rate-limited peer, look-ahead would otherwise take most requests from the chunk that is awaited.</summary>
    private const int LookAheadPriority = -2;

    private const string LimitText = "Other streams are using all the chunks that this caller or this chain may fetch at once.";
    private const string PruningText = "Blocks below the retention limit must be pruned before more of them are fetched.";

    /// <returns>The status of the first chunk.</returns>
    public async Task<ChunkStatus> ProvideAsync(IBlockStore store, ChunkDemand demand)
    {
        if (!await IsAnchorAcceptedAsync(store, demand)) return new ChunkStatus(ChunkState.NoAnchor, "");
        ChunkStatus first = await ProvideAsync(store, demand.Caller, demand.Chunks[0], isLookAhead: false);

        // Without its first chunk, a stream cannot read the others, and they would delay pruning.
        for (int i = 1; i < demand.Chunks.Length && streams.Find(demand.Chunks[i - 1]) is not null; i++)
        {
            if (streams.Find(demand.Chunks[i]) is not { RangeId: null })
                await ProvideAsync(store, demand.Caller, demand.Chunks[i], isLookAhead: true);
        }

        return first;
    }

    /// <summary>Returns false if the stream would not send the blocks of the chain's anchor, so none are fetched.</summary>
    private async Task<bool> IsAnchorAcceptedAsync(IBlockStore store, ChunkDemand demand)
    {
        if (demand.AnchorRanks is not { } ranks || demand.Chunks[0].SourceAnchor is not null) return true;
        if (await anchors.ChooseAsync(ToPost(demand.Chunks[0], demand.Caller, isLookAhead: false)) is not { } anchor)
            return false;
        foreach (BlockId head in demand.Heads)
        {
            if (await store.LinksAsync(anchor.Block, head)) return true;
        }

        return Array.IndexOf(ranks, anchor.Rank) >= 0;
    }

    private async Task<ChunkStatus> ProvideAsync(IBlockStore store, string caller, ChunkRequest request, bool isLookAhead)
    {
        ChainStreams.Chunk? chunk = streams.Find(request);
        if (chunk is { Failure: { } failure }) return Fail(request, failure);
        if (chunk is { RangeId: not null })
        {
            if (chunk.IsLookAhead && !isLookAhead) await postRange(ToPost(chunk.Request, chunk.Caller, isLookAhead: false));
            chunk.IsLookAhead &= isLookAhead;
            return Fetching(request, chunk.Stall);
        }

        RangePost post = ToPost(request, caller, isLookAhead);
        if (await anchors.ChooseAsync(post) is not { } anchor) return new ChunkStatus(ChunkState.NoAnchor, "");
        if (request.SourceAnchor is { } given && await anchors.IsCanonicalAsync(given) == false)
            return Fail(request, $"The canonical chain has another block than {given}.");

        BlockRange heights = new(request.Heights.First, anchor.Number);
        bool isStored = await store.GetRunsAsync(heights, TrustRank.Caller, CancellationToken.None) is [var run]
            && run.Range == heights && run.LastHash == anchor.Hash;
        ChunkStatus stored = new(ChunkState.Stored, "", anchor);
        if (chunk is not null && isStored) return stored;
        if (chunk is not null) streams.Remove(chunk);   // pruned manually, or on a full disk

        bool isDue = await backlog.IsDueAsync(store, heights.First);
        string? wait = FindWait(caller, heights, isDue, isLookAhead);
        if (isStored)
        {
            // Blocks that may not be held can still be read.
            if (wait is null) streams.Add(request, caller, rangeId: null, isLookAhead);
            return stored;
        }

        if (wait is not null) return new ChunkStatus(ChunkState.Waiting, wait);
        if (isDue) backlog.Add(heights);
        RangePostResult posted = await postRange(post);
        if (posted.Refusal is { } refusal)
            return posted.IsTemporary ? new ChunkStatus(ChunkState.Waiting, refusal) : Fail(request, refusal);
        streams.Add(request, caller, posted.RangeId, isLookAhead);
        return Fetching(request, stall: "");
    }

    /// <summary>Returns the human-readable reason why a chunk may not start yet, or null.</summary>
    private string? FindWait(string caller, BlockRange heights, bool isDue, bool isLookAhead)
    {
        bool hasRoom = streams.HasRoom(caller, isLookAhead);
        if (hasRoom && !(isDue && (streams.IsDraining || backlog.IsFull)))
            return holds.MustWait(new RangeDocument { First = heights.First, Began = time.GetUtcNow() }) ? PruningText : null;
        if (!isLookAhead) streams.OnRefused();
        return hasRoom ? PruningText : LimitText;
    }

    /// <remarks>A source's anchor has a caller's rank, so one response neither reaches clients nor penalizes peers.</remarks>
    private static RangePost ToPost(ChunkRequest request, string caller, bool isLookAhead)
    {
        BlockRange heights = request.Heights;
        string purpose = $"{ChainStreams.PurposePrefix}{heights}/{request.SourceAnchor?.Hash}";
        int priority = isLookAhead ? LookAheadPriority : 0;
        return new RangePost(
            heights.First, heights.Last, request.SourceAnchor, TrustRank.Caller, null, priority, Purpose: purpose)
        {
            Caller = caller,
            IsConfirmed = request.SourceAnchor is not null,
        };
    }

    /// <summary>An anchor of the chain may have been reorged out, so such a chunk is tried again with another.</summary>
    private static ChunkStatus Fail(ChunkRequest request, string failure) =>
        new(request.SourceAnchor is null ? ChunkState.Waiting : ChunkState.Conflict, failure);

    private static ChunkStatus Fetching(ChunkRequest request, string stall) =>
        new(ChunkState.Waiting, $"Blocks {request.Heights.First} to {request.Heights.Last} are being fetched. {stall}".TrimEnd());
}
