using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;
using FormerRank = OpSync.Grains.Ranges.ChainDocument.FormerRank;

namespace OpSync.Grains.Ranges;

/// <summary>Manages a chain's anchors and propagates their trust ranks to stored blocks.</summary>
/// <param name="document">The document that holds the anchors.</param>
/// <param name="store">Blocks of the chain, or null if this silo does not serve it.</param>
internal sealed class ChainAnchors(ChainDocument document, IBlockStore? store)
{
    private readonly AnchorSet _set = new(document.Anchors.Select(a => a.ToAnchor()));
    private ChainDocument.AnchorEntry? _raising;
    private Task _raised = Task.CompletedTask;
    private bool _hasRaised;   // the last anchor's block is canonical, with the anchor's rank
    private CancellationTokenSource _raiseStop = new();
    private bool _raiseAgain;

    /// <summary>All anchors, highest first.</summary>
    public Anchor[] HighestFirst => [.. _set.Anchors.OrderByDescending(a => a.Number)];

    /// <summary>The anchor of a height, or null.</summary>
    public Anchor? At(ulong number) => _set.At(number);

    /// <summary>Returns the hash of a stored block that refutes an anchor, because the anchor cannot replace it.</summary>
    /// <returns>Null if no block with another hash and a higher rank, or a finalized one, is known at that height.</returns>
    public async Task<Hash32?> FindRefutationAsync(Anchor anchor)
    {
        TrustRank prevailing = anchor.Rank switch
        {
            TrustRank.Signed => TrustRank.Configured,
            TrustRank.Configured => TrustRank.Safe,
            _ => TrustRank.Finalized,
        };
        return await FindHashAsync(anchor.Number, prevailing) is { } stored && stored != anchor.Hash ? stored : null;
    }

    /// <summary>
    /// Removes an operator's anchor that would block another one at its height, if the stored chain refutes it, or decides the
    /// tie between equal ranks against it. The next write persists that.
    /// </summary>
    public async Task RemoveWrongRivalAsync(Anchor anchor)
    {
        if (FindOperatorAnchor(anchor.Number) is not { } rival || rival.Hash == anchor.Hash) return;
        bool losesTie = rival.Rank == anchor.Rank && await IsCanonicalAsync(anchor.Block) == true;
        if (losesTie || await FindRefutationAsync(rival.ToAnchor()) is not null) Remove(rival);
    }

    /// <summary>Adds or confirms an anchor, or rejects it as conflicting. The caller persists the document.</summary>
    /// <param name="isHead">True for a head of the trusted source, which replaces the previous head of the same rank.</param>
    /// <param name="conflict">The conflict, if a different hash was known.</param>
    /// <param name="formerRanks">The result of <see cref="FindFormerRanksAsync"/>; null for a head.</param>
    public AnchorPostResult Post(
        Anchor anchor, string source, bool isHead, List<FormerRank>? formerRanks, out HashConflict? conflict)
    {
        // An L1 reorg can revert a safe head, but never a finalized one.
        if (isHead && anchor.Rank < TrustRank.Finalized && document.Anchors.Exists(
            a => a.IsHead && a.Number == anchor.Number && a.Rank == anchor.Rank && a.Hash != anchor.Hash))
        {
            _set.Remove(anchor.Number);
        }

        AnchorAddResult result = _set.Add(anchor, source, out conflict);
        if (result is AnchorAddResult.Contradicted or AnchorAddResult.Full)
            return new AnchorPostResult(false, conflict?.Expected);
        if (isHead)
        {
            // Keep one previous head, so that the blocks below it need not be walked again.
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
                    IsHead = isHead && a == anchor, FormerRanks = formerRanks }),
        ];
        return new AnchorPostResult(true, null);
    }

    /// <summary>Returns the ranks that stored blocks have without an operator's anchor, for its withdrawal.</summary>
    public async Task<List<FormerRank>?> FindFormerRanksAsync(Anchor anchor)
    {
        if (FindOperatorAnchor(anchor.Number) is { } same && same.Hash == anchor.Hash) return same.FormerRanks;
        if (store is null) return null;
        List<FormerRank> former = [];
        foreach (TrustRank rank in (TrustRank[])[TrustRank.Signed, TrustRank.Configured, TrustRank.Safe])
        {
            if (await store.GetRunsAsync(new BlockRange(0, anchor.Number), rank, CancellationToken.None) is [.., var run])
                former.Add(new FormerRank(run.Range.Last, run.LastHash, rank));
        }

        return former;
    }

    /// <summary>Moves an operator's anchor to the withdrawn ones. The caller persists the document.</summary>
    /// <param name="configured">The anchors in the configuration.</param>
    public async Task<AnchorWithdrawalResult> WithdrawAsync(ulong number, IEnumerable<BlockId> configured)
    {
        if (FindOperatorAnchor(number) is not { } entry)
        {
            if (At(number) is not null) return AnchorWithdrawalResult.SourceHead;
            bool isRepeated = document.Withdrawn?.Exists(a => a.Number == number) == true;
            return isRepeated ? AnchorWithdrawalResult.Withdrawn : AnchorWithdrawalResult.NotFound;
        }

        if (configured.Contains(entry.ToAnchor().Block)) return AnchorWithdrawalResult.Configured;
        await StopWalkAsync();
        Remove(entry);
        document.Withdrawn = [.. document.Withdrawn ?? [], entry];
        return AnchorWithdrawalResult.Withdrawn;
    }

    /// <summary>Called when a withdrawal has lowered ranks from a height. A walk may have raised them just before.</summary>
    public void OnLowered(ulong first)
    {
        _raiseAgain = true;
        foreach (ChainDocument.AnchorEntry anchor in document.Anchors)
        {
            if (anchor.Number >= first && anchor.Rank < TrustRank.Finalized) anchor.Raised = false;
        }
    }

    /// <summary>Forgets a withdrawn anchor, and that later anchors have found the ranks that it gave.</summary>
    public void Forget(ChainDocument.AnchorEntry withdrawn)
    {
        List<ChainDocument.AnchorEntry> pending = document.Withdrawn!.FindAll(a => a != withdrawn);
        document.Withdrawn = pending.Count > 0 ? pending : null;
        if (withdrawn.FormerRanks is not { } former) return;
        foreach (ChainDocument.AnchorEntry other in document.Anchors.Concat(pending))
            other.FormerRanks = other.FormerRanks?.Select(Revert).OfType<FormerRank>().ToList();

        FormerRank? Revert(FormerRank found)
        {
            FormerRank? before = former.Find(s => s.Rank == found.Rank);
            bool isGiven = found.Rank <= withdrawn.Rank && found.Number <= withdrawn.Number;
            return isGiven && (before is null || before.Number < found.Number) ? before : found;
        }
    }

    /// <summary>
    /// Returns the anchor for a posted range, or null. If the caller's anchor is also an anchor of the chain, the higher rank
    /// applies. If the caller gives none, a trusted stored block can serve as the anchor.
    /// </summary>
    public async Task<Anchor?> ChooseAsync(RangePost post)
    {
        if (post.Anchor is { } given)
        {
            Anchor named = new(given, post.AnchorRank);
            await RemoveWrongRivalAsync(named);
            return Enum.IsDefined(named.Rank) && _set.At(given.Number) is { } own && own.Hash == given.Hash
                && own.Rank > named.Rank ? own : named;
        }

        while (_set.Covering(new BlockRange(post.First, post.Last)) is { } covering)
        {
            if (FindOperatorAnchor(covering.Number) is not { } own || await FindRefutationAsync(covering) is null)
                return covering;
            Remove(own);
        }

        if (store is null || post.Last >= long.MaxValue) return null;
        ulong above = Math.Min(post.Last + RangeTarget.AnchorDistanceMax, long.MaxValue);
        IReadOnlyList<BlockRun> runs = await store.GetRunsAsync(
            new BlockRange(post.Last, above), TrustRank.Signed, CancellationToken.None);
        if (runs is not [{ } nearest, ..]) return null;
        CanonicalEntry? lowest = await store.GetCanonicalAsync(nearest.Range.First, CancellationToken.None);
        if (lowest is not { Rank: >= TrustRank.Signed } entry) return null;

        // The stored block references its parent, so anchor there and avoid fetching a stored block.
        return nearest.Range.First > post.Last
            ? new Anchor(nearest.Range.First - 1, nearest.FirstParentHash, entry.Rank)
            : new Anchor(entry.Number, entry.Hash, entry.Rank);
    }

    /// <summary>Returns whether a block is canonical; null if nothing is known at that height.</summary>
    public async Task<bool?> IsCanonicalAsync(BlockId block) =>
        await FindHashAsync(block.Number, TrustRank.Signed) is { } hash ? hash == block.Hash : null;

    /// <summary>Returns the chain's latest trusted block, or null.</summary>
    public async Task<BlockId?> FindHeadAsync()
    {
        BlockId? stored = store is null ? null : await store.GetHeadAsync(TrustRank.Signed, CancellationToken.None);
        if (_set.Head(TrustRank.Signed)?.Block is not { } anchor) return stored;
        return stored is { } head && head.Number >= anchor.Number ? head : anchor;
    }

    /// <summary>
    /// Called when a range has stored blocks with caller rank. The chain's anchors may confirm them, so the walks below those
    /// anchors are repeated.
    /// </summary>
    public void OnStored(BlockRange heights)
    {
        _raiseAgain = true;
        foreach (ChainDocument.AnchorEntry anchor in document.Anchors)
        {
            if (heights.Contains(anchor.Number)) anchor.Raised = false;
        }
    }

    /// <summary>
    /// Lowers the rank of stored blocks and revokes what anchors at these heights gave them. Removes the trusted source's heads,
    /// and every anchor whose block is rejected.
    /// </summary>
    /// <returns>True if the document must be persisted.</returns>
    public async Task<bool> LowerAsync(BlockRange range, TrustRank maxRank)
    {
        if (store is null) return false;
        ulong first = maxRank == TrustRank.Signed ? await FindFirstUnpinnedAsync(range) : range.First;
        if (first > range.Last) return false;
        range = new BlockRange(first, range.Last);

        await StopWalkAsync();
        List<ChainDocument.AnchorEntry> removed = [];
        foreach (ChainDocument.AnchorEntry anchor in document.Anchors)
        {
            if (anchor.Rank == TrustRank.Finalized || anchor.Rank <= maxRank || anchor.Number < range.First) continue;
            anchor.Raised = false;
            if (!range.Contains(anchor.Number)) continue;

            // Keep an anchor whose block is not stored yet: it may be a newer head of the trusted source at the same height.
            bool isStored = await store.GetCanonicalAsync(anchor.Number, CancellationToken.None) is { } entry
                && entry.Hash == anchor.Hash;
            if (isStored && (anchor.IsHead || maxRank == TrustRank.None)) removed.Add(anchor);
        }

        foreach (ChainDocument.AnchorEntry anchor in removed) _set.Remove(anchor.Number);
        document.Anchors.RemoveAll(removed.Contains);
        await store.LowerRankAsync(range, maxRank, CancellationToken.None);
        return true;
    }

    /// <summary>
    /// Returns the lowest height above all blocks that an operator has pinned as anchors. Only the operator can lower the rank of
    /// those blocks and their ancestors.
    /// </summary>
    private async Task<ulong> FindFirstUnpinnedAsync(BlockRange range)
    {
        foreach (Anchor anchor in HighestFirst.Where(a => a.Rank == TrustRank.Configured && a.Number >= range.First))
        {
            bool isOperatorAnchor = document.Anchors.Exists(a => !a.IsHead && a.ToAnchor() == anchor);
            if (isOperatorAnchor && await store!.GetCanonicalAsync(anchor.Number, CancellationToken.None) is { } canonical
                && canonical.Hash == anchor.Hash && canonical.Rank >= TrustRank.Signed)
            {
                return anchor.Number + 1;
            }
        }

        return range.First;
    }

    /// <summary>Propagates each anchor's rank to the stored blocks below it, one anchor at a time.</summary>
    /// <remarks>
    /// The walk is not awaited, because on a long chain it exceeds the call timeout. An unfinished walk starts again after a
    /// restart.
    /// </remarks>
    /// <returns>
    /// True if the document must be persisted. A failed walk passes its exception to <paramref name="failed"/>.
    /// </returns>
    public bool Raise(Action<Exception> failed)
    {
        if (!_raised.IsCompleted || store is null) return false;
        bool hasChanged = false;
        int next = 0;
        if (_raising is { } walked)
        {
            if (_raised.IsFaulted) failed(_raised.Exception);

            // A different block may still be canonical at the height of the source's head. Walk the other anchors before
            // retrying.
            bool isDone = _raised.IsCompletedSuccessfully && !_raiseAgain && (_hasRaised || !walked.IsHead);
            walked.Raised = isDone;

            // A head is soon replaced, and repeating its walk after a restart costs less than a write for each one.
            hasChanged = isDone && !walked.IsHead;
            next = document.Anchors.IndexOf(walked) + 1;
        }

        _raiseAgain = false;
        _raising = document.Anchors.Skip(next).Concat(document.Anchors.Take(next)).FirstOrDefault(static a => !a.Raised);
        if (_raising is { } open) _raised = RaiseAsync(open.ToAnchor(), LowestOf(open), _raiseStop.Token);
        return hasChanged;
    }

    /// <summary>Returns the running walk if it is for this anchor, and otherwise a completed task.</summary>
    public Task WalkOf(Anchor anchor) => _raising?.ToAnchor() == anchor ? _raised : Task.CompletedTask;

    /// <summary>Returns the hash that the canonical block or its child gives for a height with this rank; or null.</summary>
    private async Task<Hash32?> FindHashAsync(ulong number, TrustRank rankMin)
    {
        if (store is null || number >= long.MaxValue) return null;
        if (await store.GetCanonicalAsync(number, CancellationToken.None) is { } entry && entry.Rank >= rankMin)
            return entry.Hash;
        BlockRange above = new(number + 1, number + 1);
        return await store.GetRunsAsync(above, rankMin, CancellationToken.None) is [var run] ? run.FirstParentHash : null;
    }

    private ChainDocument.AnchorEntry? FindOperatorAnchor(ulong number) =>
        document.Anchors.Find(a => a.Number == number && !a.IsHead && a.ToAnchor() == _set.At(number));

    /// <remarks>An interleaved call may have replaced the entry since it was found.</remarks>
    private void Remove(ChainDocument.AnchorEntry entry)
    {
        if (document.Anchors.Remove(entry)) _set.Remove(entry.Number);
    }

    /// <summary>Cancels any running walk, which would raise lowered ranks again.</summary>
    private async Task StopWalkAsync()
    {
        await _raiseStop.CancelAsync();
        await _raised.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        _raising = null;
        _raised = Task.CompletedTask;
        _raiseStop = new CancellationTokenSource();
    }

    private async Task RaiseAsync(Anchor anchor, ulong lowest, CancellationToken stop)
    {
        await store!.RaiseRankAsync(anchor, lowest, stop);

        // Check the rank as well as the hash: the block may have become canonical after the walk.
        _hasRaised = await store.GetCanonicalAsync(anchor.Number, stop) is { } entry && entry.Hash == anchor.Hash
            && entry.Rank >= anchor.Rank;
    }

    /// <summary>
    /// Returns the height at which an anchor's walk can stop: blocks below a lower anchor of at least the same rank already have
    /// that rank.
    /// </summary>
    private ulong LowestOf(ChainDocument.AnchorEntry anchor) =>
        document.Anchors.Where(a => a.Raised && a.Rank >= anchor.Rank && a.Number < anchor.Number).Select(
            a => a.Number).DefaultIfEmpty().Max();
}
