using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Reads branches from the store and changes which one is canonical. All its state is a cache.</summary>
internal sealed class StoredBranches(IHeadStore store, ChainSpec chain)
{
    /// <summary>Maximum number of reads along non-canonical branches per reconcile pass. The next pass continues.</summary>
    private const int StepsMax = 256;

    private (BlockId? Safe, BlockId? Final) _ranked;
    private (List<BlockId> NonCanonical, BlockId Next)? _walked;   // where the last pass ended its walk
    private BlockId? _revokedFor;   // an operator's anchor keeps the rank, so each pass would write again
    private int _stepsLeft;

    /// <summary>The known parent links.</summary>
    public AncestryIndex Ancestors { get; } = new();

    /// <summary>True if this reconcile pass has used up its reads.</summary>
    public bool IsBudgetExhausted => _stepsLeft <= 0;

    /// <summary>Starts a reconcile pass.</summary>
    public void ResetBudget() => _stepsLeft = StepsMax;

    /// <summary>Forgets which ranks were set, after a reorg.</summary>
    public void InvalidateRanks()
    {
        _ranked = default;
        _revokedFor = null;
    }

    /// <summary>Resolves the recorded ancestry queries from the store.</summary>
    /// <param name="queried">Queries that were already tried.</param>
    /// <returns>False if there was nothing more to learn.</returns>
    private async ValueTask<bool> ResolveAncestryAsync(HashSet<(BlockId, ulong)> queried)
    {
        bool hasLearned = false;
        foreach ((BlockId block, ulong height) in Ancestors.TakeUnresolved())
        {
            for (BlockId at = block; queried.Add((at, height));)
            {
                if (at.Number > height && await store.FindBelowAsync(at, height + 1, TrustRank.None) is { } below)
                {
                    Ancestors.Add(at, height, below);
                }
                else if (_stepsLeft > 0 && await FindAsync(at) is { } known)
                {
                    below = known.Parent;
                    _stepsLeft = _stepsLeft - 1;
                }
                else
                {
                    break;
                }

                hasLearned = true;
                if (at != block) Ancestors.Add(block, height, below);
                if (below.Number <= height) break;
                at = below;
            }
        }

        return hasLearned;
    }

    /// <summary>Same as <see cref="AncestryIndex.Relate"/>, but also uses the stored blocks.</summary>
    public ValueTask<Ancestry> RelateAsync(BlockId one, BlockId other) => ComputeAsync(() => Ancestors.Relate(one, other));

    /// <summary>Repeats a computation until the store has answered all the ancestry queries that it can.</summary>
    public async ValueTask<T> ComputeAsync<T>(Func<T> compute)
    {
        HashSet<(BlockId, ulong)> queried = [];
        while (true)
        {
            T result = compute();
            if (!await ResolveAncestryAsync(queried)) return result;
        }
    }

    /// <summary>Walks down the head's chain until it joins the canonical chain or a block is missing.</summary>
    /// <param name="from">The first followed height.</param>
    public async ValueTask<HeadBranchStatus> WalkAsync(BlockId head, ulong? from)
    {
        List<BlockId> nonCanonical = [];
        bool isHeadCanonical = false;
        ulong lowest = chain.Genesis.Number + 1;
        for (BlockId at = head; at.Number >= lowest;)
        {
            if (await store.FindBelowAsync(at, lowest, TrustRank.Signed) is { } below)
            {
                isHeadCanonical |= at == head;
                if (nonCanonical.Count > 0) break;
                at = below;
                continue;
            }

            if (at.Number < from && !await IsObstructedAsync(at)) break;
            if (_walked is { } before && IndexOf(at, before.NonCanonical) is { } index)
            {
                // A page from a newer head can end anywhere in the earlier walk.
                nonCanonical.AddRange(before.NonCanonical[index..]);
                at = before.Next;
                _walked = null;
                continue;
            }

            if (_stepsLeft-- > 0 && await store.ReadNonCanonicalAsync(at, lowest) is [.., var last] page)
            {
                nonCanonical.AddRange(page.Select(static p => p.Block));
                at = new BlockId(last.Block.Number - 1, last.Parent);
                continue;
            }

            bool isDone = _stepsLeft >= 0;

            // A new head that is not stored yet must not discard the progress along a long branch below it.
            if (nonCanonical.Count > 0) _walked = (nonCanonical, at);
            return new HeadBranchStatus(nonCanonical, isDone ? at : null, isHeadCanonical, isDone);
        }

        _walked = null;
        return new HeadBranchStatus(nonCanonical, null, isHeadCanonical);
    }

    /// <summary>Makes blocks of the head's chain canonical. If a higher rank is in the way, lowers it and retries once.</summary>
    /// <param name="blocks">The highest first.</param>
    /// <returns>The remaining obstacle, or null.</returns>
    public async ValueTask<(BlockId, CanonicalEntry)?> MakeCanonicalAsync(IReadOnlyList<BlockId> blocks, BlockId head)
    {
        _ranked = default;
        BlockId[] ascending = [.. blocks.Reverse()];
        if (await store.MakeCanonicalAsync(ascending) is null) return null;
        ulong below = ascending[0].Number - 1;
        ulong above = blocks[0] == head ? ulong.MaxValue : blocks[0].Number;
        await store.LowerAsync(new BlockRange(below, above), TrustRank.Signed);
        if (await store.MakeCanonicalAsync(ascending) is not { } existing) return null;
        if (existing.Rank == TrustRank.None) _walked = null;   // a cached block was deleted
        return (ascending.FirstOrDefault(b => b.Number == existing.Number, ascending[0]), existing);
    }

    /// <summary>Finds the canonical blocks that are rejected or off the safe head's branch.</summary>
    /// <returns>The lowest height, or null.</returns>
    public async ValueTask<ulong?> FindRejectedAsync(ForkChoiceResult choice, BlockId head, HeadBranchStatus branch)
    {
        ulong lowest = ulong.MaxValue;
        foreach (BlockId rejected in choice.Rejected)
        {
            if (rejected.Number < lowest && await IsCanonicalAsync(rejected)) lowest = rejected.Number;
        }

        // If the head's whole chain is canonical, so is the safe block.
        if (choice.Safe is { } safe && safe.Number < lowest && branch is not { NonCanonical.Count: 0, Missing: null }
            && await IsAnyAsync(safe.Number, TrustRank.Signed) && !await IsCanonicalAsync(safe))
        {
            lowest = safe.Number;
        }

        if (choice.RequiresAncestryCheck && head.Number < lowest - 1)
        {
            BlockRun? other = (await store.ReadRunsAsync(head.Number + 1)).Cast<BlockRun?>()
                .FirstOrDefault(r => new BlockId(r!.Value.Range.First - 1, r.Value.FirstParentHash) != head);
            lowest = Math.Min(lowest, other?.Range.First ?? ulong.MaxValue);
        }

        return lowest == ulong.MaxValue ? null : lowest;
    }

    /// <summary>Removes all blocks from a height on from the canonical chain.</summary>
    public ValueTask RemoveCanonicalAsync(ulong lowest)
    {
        _ranked = default;
        return store.LowerAsync(new BlockRange(lowest, ulong.MaxValue), TrustRank.None);
    }

    /// <summary>Revokes the safe rank of the branch that occupies the height of a missing block of the head's chain.</summary>
    /// <remarks>A former safe head at that height is still an anchor, so a range for the block would be refused.</remarks>
    public async ValueTask RevokeSafeRankAsync(BlockId missing)
    {
        if (missing == _revokedFor || !await IsAnyAsync(missing.Number, TrustRank.Safe)) return;

        // A range may have stored the block since the walk.
        if (await IsAnyAsync(missing.Number, TrustRank.Finalized) || await IsCanonicalAsync(missing)) return;
        _ranked = default;
        await store.LowerAsync(new BlockRange(missing.Number, ulong.MaxValue), TrustRank.Signed);
        _revokedFor = missing;
    }

    /// <summary>Sets the ranks of the safe and finalized blocks, and lowers those above them.</summary>
    public async ValueTask RankAsync(BlockId? chosen, BlockId? finalized, BlockId head)
    {
        if (chosen is not { } safe || _ranked == (safe, finalized)) return;
        if (_ranked.Safe is not { } before || !Ancestors.Descends(safe, before))
            await store.LowerAsync(new BlockRange(safe.Number + 1, ulong.MaxValue), TrustRank.Signed);
        await store.RaiseAsync(new Anchor(safe, TrustRank.Safe));
        bool isProven = finalized?.Number <= head.Number && await RelateAsync(head, finalized.Value) == Ancestry.SameBranch;
        if (isProven) await store.RaiseAsync(new Anchor(finalized!.Value, TrustRank.Finalized));
        _ranked = (safe, isProven ? finalized : null);
    }

    /// <summary>Returns a stored block, canonical or not; null if it is not stored.</summary>
    public async ValueTask<KnownBlock?> FindAsync(BlockId block)
    {
        if (Ancestors.Find(block) is { IsStored: true } known) return known;
        KnownBlock? stored = await store.FindAsync(block);
        if (stored is { } found) Ancestors.Add(found);
        return stored;
    }

    /// <summary>True if a block is canonical.</summary>
    public async ValueTask<bool> IsCanonicalAsync(BlockId block) =>
        await store.FindBelowAsync(block, block.Number, TrustRank.Signed) is not null;

    /// <summary>
    /// True if a range cannot make a block canonical: another branch has its height, or it was rejected before.
    /// </summary>
    private async ValueTask<bool> IsObstructedAsync(BlockId block) => await IsAnyAsync(block.Number, TrustRank.None)
        && (await IsAnyAsync(block.Number, TrustRank.Doubted)
            || await store.FindBelowAsync(block, block.Number, TrustRank.None) is not null);

    /// <param name="branch">Consecutive blocks, the highest first.</param>
    private static int? IndexOf(BlockId block, List<BlockId> branch)
    {
        if (block.Number > branch[0].Number || block.Number < branch[^1].Number) return null;
        int index = (int)(branch[0].Number - block.Number);
        return branch[index] == block ? index : null;
    }

    private async ValueTask<bool> IsAnyAsync(ulong number, TrustRank rankMin) =>
        await store.ReadRunsAsync(number, rankMin) is [var run, ..] && run.Range.First == number;
}

/// <summary>The state of the head's chain in the store.</summary>
/// <param name="NonCanonical">Its stored blocks that are not canonical, the highest first.</param>
/// <param name="Missing">The highest block that is not stored; null if none is missing.</param>
/// <param name="IsHeadCanonical">True if the head is canonical.</param>
/// <param name="IsDone">False if the walk continues in the next reconcile pass.</param>
internal sealed record HeadBranchStatus(
    IReadOnlyList<BlockId> NonCanonical, BlockId? Missing, bool IsHeadCanonical, bool IsDone = true)
{
    /// <summary>A chain that is entirely canonical.</summary>
    public static HeadBranchStatus Canonical { get; } = new([], null, IsHeadCanonical: true);

    public bool IsCanonical => this is { NonCanonical.Count: 0, Missing: null, IsHeadCanonical: true, IsDone: true };
}
