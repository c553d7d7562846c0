using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>What a chain's grain trusts: its anchors, and the stored blocks that have their rank from them.</summary>
/// <param name="document">Where the anchors are kept.</param>
/// <param name="store">Blocks of the chain, or null if this silo does not serve it.</param>
internal sealed class ChainAnchors(ChainDocument document, IBlockStore? store)
{
    private readonly AnchorSet _set = new(document.Anchors.Select(a => a.ToAnchor()));
    private ChainDocument.AnchorEntry? _raising;
    private Task _raised = Task.CompletedTask;
    private bool _hasRaised;   // the last anchor's block stands at its height, with that rank
    private CancellationTokenSource _raiseStop = new();
    private bool _raiseAgain;

    /// <summary>All anchors, highest first.</summary>
    public Anchor[] HighestFirst => [.. _set.Anchors.OrderByDescending(a => a.Number)];

    /// <summary>The anchor of a height, or null.</summary>
    public Anchor? At(ulong number) => _set.At(number);

    /// <summary>Sets, confirms or contradicts an anchor. The caller writes the document.</summary>
    /// <param name="isHead">True for a head of the trusted source. It takes the place of the former one of its rank.</param>
    /// <param name="conflict">The evidence, if there was another hash.</param>
    public AnchorPostResult Post(Anchor anchor, string source, bool isHead, out HashConflict? conflict)
    {
        // L1 may take back what the source called safe, never what is final.
        if (isHead && anchor.Rank < TrustRank.Finalized && document.Anchors.Exists(
            a => a.IsHead && a.Number == anchor.Number && a.Rank == anchor.Rank && a.Hash != anchor.Hash))
            _set.Remove(anchor.Number);
        AnchorAddResult result = _set.Add(anchor, source, out conflict);
        if (result is AnchorAddResult.Contradicted or AnchorAddResult.Full) return new AnchorPostResult(false, conflict?.Expected);
        if (isHead)
        {
            // One former head stays: below it nothing needs to be walked over again.
            ChainDocument.AnchorEntry[] previous = [.. document.Anchors.Where(
                a => a.IsHead && a.Rank == anchor.Rank && a.Number != anchor.Number)];
            ulong kept = previous.Where(static a => a.Raised).Select(static a => a.Number).DefaultIfEmpty().Max();
            foreach (ChainDocument.AnchorEntry head in previous.Where(a => a.Number != kept)) _set.Remove(head.Number);
        }

        List<ChainDocument.AnchorEntry> before = document.Anchors;
        document.Anchors =
        [
            .. _set.Anchors.Select(a => before.Find(b => b.ToAnchor() == a)
                ?? new ChainDocument.AnchorEntry { Number = a.Number, Hash = a.Hash, Rank = a.Rank,
                    IsHead = isHead && a == anchor }),
        ];
        return new AnchorPostResult(true, null);
    }

    /// <summary>The anchor of a posted range, or null. If the caller names a block that is an anchor of the chain too, the higher
    /// rank counts. Without a name, a stored block that the chain vouches for is as good as an anchor.</summary>
    public async Task<Anchor?> ChooseAsync(RangePost post)
    {
        if (post.Anchor is { } given)
        {
            Anchor named = new(given, post.AnchorRank);
            return Enum.IsDefined(named.Rank) && _set.At(given.Number) is { } own && own.Hash == given.Hash
                && own.Rank > named.Rank ? own : named;
        }

        if (_set.Covering(new BlockRange(post.First, post.Last)) is { } covering) return covering;
        if (store is null || post.Last >= long.MaxValue) return null;
        ulong above = Math.Min(post.Last + RangeTarget.AnchorDistanceMax, long.MaxValue);
        IReadOnlyList<BlockRun> runs = await store.GetIslandsAsync(
            new BlockRange(post.Last, above), TrustRank.Signed, CancellationToken.None);
        if (runs is not [{ } nearest, ..]) return null;
        CanonicalEntry? lowest = await store.GetCanonicalAsync(nearest.Range.First, CancellationToken.None);
        if (lowest is not { Rank: >= TrustRank.Signed } entry) return null;

        // The stored block names its parent, so the range needs to fetch no block that is there.
        return nearest.Range.First > post.Last
            ? new Anchor(nearest.Range.First - 1, nearest.FirstParentHash, entry.Rank)
            : new Anchor(entry.Number, entry.Hash, entry.Rank);
    }

    /// <summary>Whether the chain has a block; null while it has nothing at that height.</summary>
    public async Task<bool?> IsCanonicalAsync(BlockId block)
    {
        if (store is null || block.Number >= long.MaxValue) return null;
        if (await store.GetCanonicalAsync(block.Number, CancellationToken.None) is { Rank: >= TrustRank.Signed } entry)
            return entry.Hash == block.Hash;
        BlockRange above = new(block.Number + 1, block.Number + 1);
        return await store.GetIslandsAsync(above, TrustRank.Signed, CancellationToken.None) is [var run]
            ? run.FirstParentHash == block.Hash : null;
    }

    /// <summary>The newest block that the chain vouches for, or null.</summary>
    public async Task<BlockId?> FindHeadAsync()
    {
        BlockId? stored = store is null ? null : await store.GetHeadAsync(TrustRank.Signed, CancellationToken.None);
        return _set.Head(TrustRank.Signed)?.Block is { } anchor && !(stored?.Number >= anchor.Number) ? anchor : stored;
    }

    /// <summary>A range has stored blocks on a caller's word. Anchors of the chain may confirm them: walk below those
    /// again.</summary>
    public void OnStored(BlockRange heights)
    {
        _raiseAgain = true;
        foreach (ChainDocument.AnchorEntry anchor in document.Anchors)
        {
            if (heights.Contains(anchor.Number)) anchor.Raised = false;
        }
    }

    /// <summary>Takes rank away from stored blocks. What anchors of these heights gave them counts no more: heads of the source
    /// are forgotten, and so is every anchor that is refused with its block.</summary>
    /// <returns>True if the document is to be written.</returns>
    public async Task<bool> LowerAsync(BlockRange range, TrustRank maxRank)
    {
        if (store is null) return false;
        ulong first = maxRank == TrustRank.Signed ? await FindFirstUnpinnedAsync(range) : range.First;
        if (first > range.Last) return false;
        range = new BlockRange(first, range.Last);

        // A walk under way would raise again what is lowered.
        await _raiseStop.CancelAsync();
        await _raised.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        (_raising, _raised, _raiseStop) = (null, Task.CompletedTask, new CancellationTokenSource());
        List<ChainDocument.AnchorEntry> removed = [];
        foreach (ChainDocument.AnchorEntry anchor in document.Anchors)
        {
            if (anchor.Rank == TrustRank.Finalized || anchor.Rank <= maxRank || anchor.Number < range.First) continue;
            anchor.Raised = false;
            if (!range.Contains(anchor.Number)) continue;

            // A newer head of the source may be in the same place, and its block not stored yet: that one stays.
            bool isStored = await store.GetCanonicalAsync(anchor.Number, CancellationToken.None) is { } entry
                && entry.Hash == anchor.Hash;
            if (isStored && (anchor.IsHead || maxRank == TrustRank.None)) removed.Add(anchor);
        }

        foreach (ChainDocument.AnchorEntry anchor in removed) _set.Remove(anchor.Number);
        document.Anchors.RemoveAll(removed.Contains);
        await store.LowerRankAsync(range, maxRank, CancellationToken.None);
        return true;
    }

    /// <summary>The lowest height above all blocks that an operator has named for good: nobody but the operator takes the rank of
    /// these, and of what lies below them.</summary>
    private async Task<ulong> FindFirstUnpinnedAsync(BlockRange range)
    {
        foreach (Anchor anchor in HighestFirst.Where(a => a.Rank == TrustRank.Configured && a.Number >= range.First))
        {
            bool isOperatorAnchor = document.Anchors.Exists(a => !a.IsHead && a.ToAnchor() == anchor);
            if (isOperatorAnchor && await store!.GetCanonicalAsync(anchor.Number, CancellationToken.None) is { } canonical
                && canonical.Hash == anchor.Hash && canonical.Rank >= TrustRank.Signed) return anchor.Number + 1;
        }

        return range.First;
    }

    /// <summary>Gives the stored blocks below an anchor its rank, one anchor at a time.</summary>
    /// <remarks>Nothing waits for the walk over the blocks: on a long chain it takes longer than a call may. An unfinished walk
    /// begins again after a restart.</remarks>
    /// <returns>True if the document is to be written. A failed walk leaves its reason in <paramref name="failed"/>.</returns>
    public bool Raise(Action<Exception> failed)
    {
        if (!_raised.IsCompleted || store is null) return false;
        bool hasChanged = false;
        int next = 0;
        if (_raising is { } walked)
        {
            if (_raised.IsFaulted) failed(_raised.Exception);

            // The chain may still have another block where the source's head belongs. Others are walked over in between.
            bool isDone = _raised.IsCompletedSuccessfully && !_raiseAgain && (_hasRaised || !walked.IsHead);
            walked.Raised = hasChanged = isDone;
            next = document.Anchors.IndexOf(walked) + 1;
        }

        _raiseAgain = false;
        _raising = document.Anchors.Skip(next).Concat(document.Anchors.Take(next)).FirstOrDefault(static a => !a.Raised);
        if (_raising is { } open) _raised = RaiseAsync(open.ToAnchor(), LowestOf(open), _raiseStop.Token);
        return hasChanged;
    }

    private async Task RaiseAsync(Anchor anchor, ulong lowest, CancellationToken stop)
    {
        await store!.RaiseRankAsync(anchor, lowest, stop);

        // Only the rank shows it: the chain may have gone over to the block since the walk.
        _hasRaised = await store.GetCanonicalAsync(anchor.Number, stop) is { } entry && entry.Hash == anchor.Hash
            && entry.Rank >= anchor.Rank;
    }

    /// <summary>Where the walk below an anchor may end: what lies below a lower one of the same rank has it already.</summary>
    private ulong LowestOf(ChainDocument.AnchorEntry anchor) =>
        document.Anchors.Where(a => a.Raised && a.Rank >= anchor.Rank && a.Number < anchor.Number).Select(
            a => a.Number).DefaultIfEmpty().Max();
}
